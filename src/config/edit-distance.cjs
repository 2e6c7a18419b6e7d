// Loads the library on first use, because only an error message needs it. This file is CommonJS because that use is synchronous.
module.exports = {
  editDistance: (a, b) => require("damerau-levenshtein")(a, b).steps,
};
