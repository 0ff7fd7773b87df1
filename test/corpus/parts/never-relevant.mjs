export const property = {
  name: "Vac",
  description: "x",
  checkState: () => null,
  relevant: () => false,
};
