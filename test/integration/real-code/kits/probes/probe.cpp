// The probe of the kit for C and C++. ../README.md says what it must do. It also has the actions
// from 9 on, which cpp.integration.test.ts names.

#include <mutex>
#include <thread>

#include "kit.hpp"

using namespace std::chrono;
using quorate::Op;
using Host = quorate::Host<std::string>;

const milliseconds tick_length(std::atoi(std::getenv("TICK_MS")));

/// Outlives the members that fill it, like a library's global registry.
std::map<int, std::string> registry;

class Probe final : public quorate::Member<std::string> {
 public:
  explicit Probe(Host& host)
      : host_(host),
        files_{host.open_file<std::uint64_t>("first"), host.open_file<std::uint64_t>("second")} {
    host.set_interval(tick_length, [this] { beats_++; });
  }

  ~Probe() override {
    files_[0].append(999);
    files_[0].sync("cleanup", [](bool) {});
  }

  void receive(const quorate::Received<std::string>& request) override {
    host_.reply(request, {"Pong", "", request.body});
  }

  void perform(Op op, std::uint64_t arg) override {
    if (op == Op::transfer) act(arg);
    if (op != Op::propose) return;

    auto& file = files_[arg >= 100];
    file.append(arg);
    file.sync("", [this, arg](bool ok) { ok ? host_.ack(arg) : host_.give_up(arg); }, true);
  }

  quorate::State describe() override {
    auto applied = files_[0].read();
    applied.append_range(files_[1].read());
    return {
        .applied = applied,
        .term = duration_cast<microseconds>(steady_clock::now() - start_).count(),
        .vote = result_,
        .commit = beats_,
        .note = host_.role() == quorate::Role::voter ? "voter" : "learner",
    };
  }

 private:
  void act(std::uint64_t action) {
    switch (action) {
      case 1:
        std::puts("printed");
        break;
      case 2:
        host_.set_timeout({}, [] { throw std::logic_error("one\ntwo"); });
        break;
      case 3:
        quorate::log_error("disk is slow");
        break;
      case 4:
        std::thread([] {}).detach();
        break;
      case 5:
        mutex_.lock();
        mutex_.lock();
        break;
      case 6:
        host_.tag("bug-7");
        break;
      case 7:
        host_.call(2, {"Ping", "", ""}, 2 * tick_length,
                   [this](auto reply) { result_ = reply ? 1 : 2; });
        break;
      case 8:
        result_ = std::rand() % (1 << 30);
        break;
      case 9:
        assert(result_ == 42);
        break;
      case 10:
        result_ = *nowhere_;
        break;
      case 11:
        hold_memory();
        break;
    }
  }

  /// Sets the result to the virtual size of the process, in MB.
  void hold_memory() {
    constexpr std::size_t size = 1 << 20;
    ballast_ = std::memset(std::malloc(size), 1, size);

    registry[static_cast<int>(registry.size())] = std::string(100, 'x');
    for (const auto& [key, text] : registry) assert(text == std::string(100, 'x'));

    std::size_t pages;
    std::ifstream("/proc/self/statm") >> pages;
    result_ = pages * getpagesize() >> 20;
  }

  Host& host_;
  std::array<quorate::File<std::uint64_t>, 2> files_;
  steady_clock::time_point start_ = steady_clock::now();
  std::uint64_t beats_ = 0;
  std::uint64_t result_ = 0;
  std::mutex mutex_;
  int* nowhere_ = nullptr;
  void* ballast_ = nullptr;
};

int main(int argc, char** argv) {
  using enum Op;
  quorate::Hello capabilities{
      .election_ticks = 8,
      .network = quorate::Network::once,
      .ops = {read, transfer, stall, finish, fail, crash, torn_restart, join},
  };
  quorate::serve<std::string>(
      argc, argv, {capabilities, tick_length, {"tiny"}, 3},
      [](const auto&) { return [](Host& host) { return new Probe(host); }; });
}
