/// A node of a parsed expression. A missing input is `$this`.
final class Syntax: Sendable {
    enum Form: Sendable {
        /// One value, or none for `{}`.
        case literal([FHIRPathValue])
        case this, index, total
        /// `%name`.
        case constant(String)
        /// A capitalised name at the start of a path.
        case typeFilter(String)
        case member(Syntax?, String)
        case call(Syntax?, Function, [Syntax])
        case indexer(Syntax, Syntax)
        case unary(isNegation: Bool, Syntax)
        case binary(Operator, Syntax, Syntax)
        /// A chain of `|`, kept flat: search parameters have dozens of branches.
        case union([Syntax])
        case typeOperation(Syntax?, TypeOperator, TypeSpecifier)
        /// A precompiled path of a view, with the expression that it replaces.
        case direct(DirectPath, Syntax)
    }

    let form: Form
    let position: Int
    let depth: Int

    init(_ form: Form, at position: Int) throws(FHIRPathError) {
        self.form = form
        self.position = position
        let children: [Syntax?] =
            switch form {
            case .literal, .this, .index, .total, .constant, .typeFilter, .direct: []
            case .member(let input, _), .typeOperation(let input, _, _): [input]
            case .call(let input, _, let arguments): [input] + arguments
            case .indexer(let left, let right), .binary(_, let left, let right): [left, right]
            case .unary(_, let operand): [operand]
            case .union(let branches): branches
            }
        depth = 1 + children.reduce(0) { max($0, $1?.depth ?? 0) }
        guard depth <= FHIRPathLimits.depthMax else { throw Self.tooDeep(at: position) }
    }

    static func tooDeep(at position: Int) -> FHIRPathError {
        FHIRPathError(
            kind: .limit,
            message: "the expression is nested deeper than \(FHIRPathLimits.depthMax) levels",
            position: position)
    }

    /// The type name with which the path starts, if it does.
    var rootType: String? {
        switch form {
        case .typeFilter(let name): name
        case .member(let input, _), .typeOperation(let input, _, _), .call(let input, _, _):
            input?.rootType
        case .indexer(let input, _): input.rootType
        default: nil
        }
    }
}

/// The infix operators.
enum Operator: String, Sendable {
    case times = "*"
    case divide = "/"
    case div, mod
    case plus = "+"
    case minus = "-"
    case concatenate = "&"
    case `is`, `as`
    case union = "|"
    case less = "<"
    case lessOrEqual = "<="
    case greater = ">"
    case greaterOrEqual = ">="
    case equal = "="
    case notEqual = "!="
    case equivalent = "~"
    case notEquivalent = "!~"
    case `in`, contains, and, or, xor, implies

    /// Higher binds tighter.
    var precedence: Int {
        switch self {
        case .times, .divide, .div, .mod: 10
        case .plus, .minus, .concatenate: 9
        case .is, .as: 8
        case .union: 7
        case .less, .lessOrEqual, .greater, .greaterOrEqual: 6
        case .equal, .notEqual, .equivalent, .notEquivalent: 5
        case .in, .contains: 4
        case .and: 3
        case .or, .xor: 2
        case .implies: 1
        }
    }

    var isArithmetic: Bool { precedence >= Operator.plus.precedence }
}

/// The operators and functions whose argument is a type.
enum TypeOperator: String, Sendable {
    case `is`, `as`, ofType
}

/// A type's name, looked up in the namespaces that it may mean.
struct TypeSpecifier: Sendable {
    let fhir: FHIRType?
    let system: SystemType?
    /// `System.Any`, the base of all types.
    let isAny: Bool

    /// Nil for a name that no namespace has.
    init?(namespace: String?, name: String) {
        let fhir = TypeModel.shared[name]
        let system = SystemType(rawValue: name)
        isAny = name == "Any"
        guard fhir != nil || system != nil || isAny, [nil, "FHIR", "System"].contains(namespace)
        else { return nil }
        self.fhir = namespace == "System" ? nil : fhir
        self.system = namespace == "FHIR" ? nil : system
    }

    /// For primitives, a cast matches only the exact type, although a `code` `is` a `string`.
    func matches(_ value: FHIRPathValue, isCast: Bool, isLenient: Bool) -> Bool {
        if isAny { return true }
        guard let type = value.node?.type else {
            return system != nil && value.systemType == system
        }
        guard let fhir else { return isLenient && system != nil && type.systemType == system }
        return isCast && fhir.kind == .primitive ? type === fhir : type.isSubtype(of: fhir.name)
    }
}
