cmake_minimum_required(VERSION 4.4)
project(adapter LANGUAGES C CXX)

# Add your library in place of raft.c.
add_executable(adapter adapter.cpp raft.c)
target_compile_features(adapter PRIVATE c_std_23 cxx_std_23)

# A stack trace needs -g, and std::stacktrace needs libstdc++exp. Choose no build type that defines NDEBUG:
# the library's assertions find bugs.
target_compile_options(adapter PRIVATE -g -Og -Wall -Wextra)
target_link_libraries(adapter PRIVATE stdc++exp ${CMAKE_DL_LIBS})
