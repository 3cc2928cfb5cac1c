extension FHIRPathExpression {
    /// The first function that needs a clock, a value set or a regular expression, if any. The
    /// results in an index must depend only on the resource, and take bounded time.
    package var unindexableFunction: String? { syntax.unindexableFunction }
}

extension Syntax {
    fileprivate var unindexableFunction: String? {
        let parts: [Syntax?]
        switch form {
        case .call(_, .model(let name), _)
        where [.now, .today, .timeOfDay, .memberOf].contains(name):
            return name.rawValue
        case .call(_, .text(let name), _)
        where [.matches, .matchesFull, .replaceMatches].contains(name):
            return name.rawValue
        case .call(let input, _, let arguments): parts = [input] + arguments
        case .member(let input, _), .typeOperation(let input, _, _): parts = [input]
        case .indexer(let left, let right), .binary(_, let left, let right): parts = [left, right]
        case .unary(_, let operand), .direct(_, let operand): parts = [operand]
        case .union(let branches): parts = branches
        case .literal, .this, .index, .total, .constant, .typeFilter: parts = []
        }
        return parts.compactMap { $0?.unindexableFunction }.first
    }
}
