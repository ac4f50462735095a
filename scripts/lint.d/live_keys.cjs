// Finds each `live(signal, key, build)` of the web app whose `build` reads shared state that its `key` does not, so that
// its element would go stale. The argument is the folder of the app.
//
// It follows calls of named functions. It does not follow methods, or a shared object under another name.

const ts = require('@typescript/typescript6');

/** Keeps `visit.state.name` and `visit.may('add')` whole, and shortens `sound.speaker.list` to `sound.speaker`. */
const SHARED = /^(?:visit\.(?:(?:state|room)\.)?|(?:sound|nodes|offline|player)\.)\w+(?:\('\w+'\))?/;
/** These follow from `visit.room.you`. */
const RIGHTS = /^visit\.(may\b|isDj|room\.isYou)/;
/** The array methods that call their argument at once. Any other function that is passed on counts as a handler. */
const ITERATION = /\.(map|flatMap|filter|find|some|every)$/;

const app = process.argv[2];
const program = ts.createProgram(ts.sys.readDirectory(app, ['.js'], ['tests']), { allowJs: true, noLib: true });
const checker = program.getTypeChecker();

/**
 * The function that an expression is or names.
 * @param {ts.Node} node
 * @returns {ts.FunctionLikeDeclaration | undefined}
 */
function functionOf(node) {
  if (ts.isArrowFunction(node) || ts.isFunctionDeclaration(node)) return node;
  if (ts.isVariableDeclaration(node)) return node.initializer && functionOf(node.initializer);

  const declaration = ts.isIdentifier(node) && declarationOf(node);
  return declaration ? functionOf(declaration) : undefined;
}

/** @param {ts.Node} name */
function declarationOf(name) {
  const symbol = checker.getSymbolAtLocation(name);
  const isImport = symbol && symbol.flags & ts.SymbolFlags.Alias;
  return (isImport ? checker.getAliasedSymbol(symbol) : symbol)?.valueDeclaration;
}

/**
 * The shared state that an expression reads, if it starts with one of the objects in the folder `state`.
 * @param {ts.Node} node
 */
function sharedName(node) {
  if (!ts.isPropertyAccessExpression(node) && !ts.isCallExpression(node)) return undefined;
  const name = node.getText().replaceAll('?.', '.').match(SHARED)?.[0];
  const root = name && node.getFirstToken();
  return root && declarationOf(root)?.getSourceFile().fileName.includes('/state/') ? name : undefined;
}

/**
 * The shared state that a function reads while it runs.
 * @param {ts.Node} start
 */
function readsOf(start) {
  /** @type {Set<string>} */
  const names = new Set();
  const functions = new Set([functionOf(start)]);

  /** @param {ts.Node} node */
  const visit = (node) => {
    if (ts.isFunctionLike(node)) return;
    const name = sharedName(node);
    // The inner nodes of `visit.state.name` would also count as reading `visit.state`.
    const isInner = sharedName(node.parent) && node.parent.getStart() === node.getStart();
    if (name && !isInner) names.add(name);

    if (ts.isCallExpression(node)) {
      const called = ITERATION.test(node.expression.getText()) ? node.arguments : [node.expression];
      for (const callee of called) functions.add(functionOf(callee));
    }
    ts.forEachChild(node, visit);
  };
  for (const declaration of functions) if (declaration?.body) visit(declaration.body);
  return [...names];
}

/**
 * @param {string} name
 * @param {string[]} keyNames
 */
const isInKey = (name, keyNames) =>
  keyNames.some((key) => key === name || key.startsWith(`${name}.`) || (key === 'visit.room.you' && RIGHTS.test(name)));

/** @param {ts.Node} node */
function check(node) {
  ts.forEachChild(node, check);
  if (!ts.isCallExpression(node) || node.expression.getText() !== 'live') return;

  const [, key, build] = node.arguments;
  const keyNames = readsOf(key);
  const missing = readsOf(build).filter((name) => !isInKey(name, keyNames));
  if (missing.length === 0) return;

  const file = node.getSourceFile();
  const { line } = file.getLineAndCharacterOfPosition(node.getStart());
  console.error(`${file.fileName}:${line + 1}: the key lacks ${missing.join(', ')}`);
  process.exitCode = 1;
}

for (const file of program.getSourceFiles()) check(file);
