/// The functions, in the families that share their handling of input and arguments.
enum Function: Sendable {
    /// Their arguments are evaluated for each item of the input.
    enum Iteration: String, Sendable {
        case `where`, select, `repeat`, all, exists, aggregate, sort, trace, iif
    }

    /// On a whole collection.
    enum List: String, Sendable {
        case empty, count, not, allTrue, anyTrue, allFalse, anyFalse, subsetOf, supersetOf
        case distinct, isDistinct, single, first, last, tail, skip, take
        case intersect, exclude, union, combine, join
    }

    /// On one String.
    enum Text: String, Sendable {
        case indexOf, lastIndexOf, substring, startsWith, endsWith, contains, upper, lower, replace
        case matches, matchesFull, replaceMatches, length, toChars, trim, split
        case encode, decode, escape, unescape
    }

    /// On one number, quantity or date.
    enum Math: String, Sendable {
        case abs, ceiling, floor, truncate, round, exp, ln, log, power, sqrt
        case precision, lowBoundary, highBoundary, comparable
    }

    /// Functions on the FHIR model and the environment.
    enum Model: String, Sendable {
        case children, descendants, `extension`, hasExtension, hasValue, getValue, resolve, type
        case conformsTo, htmlChecks, now, today, timeOfDay, memberOf
    }

    /// What SQL on FHIR adds, or defines differently. Only the paths of a view have these.
    enum View: String, Sendable {
        case getResourceKey, getReferenceKey, join, lowBoundary, highBoundary
    }

    case iteration(Iteration)
    case list(List)
    case text(Text)
    case math(Math)
    case model(Model)
    case view(View)
    /// `toInteger()` and its kin.
    case conversion(SystemType)
    /// `convertsToInteger()` and its kin.
    case conversionTest(SystemType)

    init?(_ name: String) {
        func type(after prefix: String) -> SystemType? {
            name.hasPrefix(prefix)
                ? SystemType(rawValue: String(name.dropFirst(prefix.count))) : nil
        }
        let candidates: [Function?] = [
            Iteration(rawValue: name).map(Self.iteration), List(rawValue: name).map(Self.list),
            Text(rawValue: name).map(Self.text), Math(rawValue: name).map(Self.math),
            Model(rawValue: name).map(Self.model), type(after: "to").map(Self.conversion),
            type(after: "convertsTo").map(Self.conversionTest),
        ]
        guard let function = candidates.compactMap({ $0 }).first else { return nil }
        self = function
    }

    var argumentCount: ClosedRange<Int> {
        switch self {
        case .view(let name): name == .getResourceKey ? 0...0 : 0...1
        case .iteration(.exists), .list(.join), .math(.round), .math(.lowBoundary),
            .math(.highBoundary), .conversion(.quantity), .conversionTest(.quantity):
            0...1
        case .iteration(.aggregate), .iteration(.trace), .text(.substring): 1...2
        case .iteration(.iif): 2...3
        case .iteration(.sort): 0...16
        case .text(.replace), .text(.replaceMatches): 2...2
        case .text(.upper), .text(.lower), .text(.length), .text(.toChars), .text(.trim): 0...0
        case .iteration, .text, .list(.subsetOf), .list(.supersetOf), .list(.skip), .list(.take),
            .list(.intersect), .list(.exclude), .list(.union), .list(.combine), .math(.log),
            .math(.power), .math(.comparable), .model(.extension), .model(.hasExtension),
            .model(.conformsTo), .model(.memberOf):
            1...1
        case .list, .math, .model, .conversion, .conversionTest: 0...0
        }
    }
}
