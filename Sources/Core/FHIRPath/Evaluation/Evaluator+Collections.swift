/// Functions over whole collections.
extension Evaluator {
    func iterate(
        _ function: Function.Iteration, over input: Items, _ arguments: [Syntax], in scope: Scope
    ) throws -> Items {
        func project(_ syntax: Syntax?, _ items: Items) throws -> [Items] {
            try items.enumerated().map { index, item in
                var inner = scope
                inner.this = [item]
                inner.index = index
                return try evaluate(syntax, in: inner)
            }
        }
        func matching() throws -> Items {
            try zip(input, project(arguments[0], input)).filter { try boolean($1) == true }.map(\.0)
        }
        switch function {
        case .where: return try matching()
        case .all: return [.boolean(try matching().count == input.count)]
        case .exists: return [.boolean(try !(arguments.isEmpty ? input : matching()).isEmpty)]
        case .select: return try project(arguments[0], input).flatMap { $0 }
        case .repeat:
            var seen: Set<Key> = []
            var result = Items()
            var frontier = input
            while !frontier.isEmpty {
                frontier = try project(arguments[0], frontier).joined().filter {
                    seen.insert(try key($0)).inserted
                }
                result += frontier
            }
            return result
        case .aggregate:
            var inner = scope
            inner.total = arguments.count > 1 ? try evaluate(arguments[1], in: scope) : []
            for (index, item) in input.enumerated() {
                inner.this = [item]
                inner.index = index
                inner.total = try evaluate(arguments[0], in: inner)
            }
            return inner.total
        case .sort: return try sort(input, by: arguments.isEmpty ? [nil] : arguments, project)
        case .trace:
            if let trace = options.trace {
                let shown = try project(arguments.dropFirst().first, input).flatMap { $0 }
                trace(try string(evaluate(arguments[0], in: scope)) ?? "", shown)
            }
            return input
        case .iif:
            var inner = scope
            inner.this = try single(input).collection
            let branch = try boolean(evaluate(arguments[0], in: inner)) == true ? 1 : 2
            return branch < arguments.count ? try evaluate(arguments[branch], in: inner) : []
        }
    }

    /// A key with a minus sign sorts in descending order. Empty keys come first either way.
    private func sort(
        _ input: Items, by keys: [Syntax?], _ project: (Syntax?, Items) throws -> [Items]
    ) throws -> Items {
        var columns: [(values: [FHIRPathValue?], isDescending: Bool)] = []
        for key in keys {
            if case .unary(true, let inner) = key?.form {
                columns.append((try project(inner, input).map { try operand($0) }, true))
            } else {
                columns.append((try project(key, input).map { try operand($0) }, false))
            }
        }
        let indices = try input.indices.sorted { left, right in
            try charge(1)
            for (values, isDescending) in columns {
                guard let one = values[left], let other = values[right] else {
                    if values[left] == nil, values[right] == nil { continue }
                    return values[left] == nil
                }
                if let order = try order(one, other), order != 0 {
                    return (order > 0) == isDescending
                }
            }
            return false
        }
        return indices.map { input[$0] }
    }

    func apply(_ function: Function.List, to input: Items, argument: Items) throws -> Items {
        switch function {
        case .empty: return [.boolean(input.isEmpty)]
        case .count: return [.integer(input.count)]
        case .not: return try boolean(input).map { [.boolean(!$0)] } ?? []
        case .allTrue: return [.boolean(try !booleans(input).contains(false))]
        case .anyTrue: return [.boolean(try booleans(input).contains(true))]
        case .allFalse: return [.boolean(try !booleans(input).contains(true))]
        case .anyFalse: return [.boolean(try booleans(input).contains(false))]
        case .subsetOf: return [.boolean(try filter(input, in: argument, keeping: false).isEmpty)]
        case .supersetOf: return [.boolean(try filter(argument, in: input, keeping: false).isEmpty)]
        case .distinct: return try distinct(input)
        case .isDistinct: return [.boolean(try distinct(input).count == input.count)]
        case .single: return try single(input).collection
        case .first: return input.first.collection
        case .last: return input.last.collection
        case .tail: return Array(input.dropFirst())
        case .skip: return try integer(argument).map { Array(input.dropFirst(max(0, $0))) } ?? []
        case .take: return try integer(argument).map { Array(input.prefix(max(0, $0))) } ?? []
        case .intersect: return try distinct(filter(input, in: argument, keeping: true))
        case .exclude: return try filter(input, in: argument, keeping: false)
        case .union: return try distinct(input + argument)
        case .combine: return input + argument
        case .join:
            guard !input.isEmpty else { return [] }
            let separator = try string(argument) ?? ""
            try charge(bytes: separator.utf8.count * input.count)
            return [.string(try input.compactMap { try string([$0]) }.joined(separator: separator))]
        }
    }

    /// The items that are in `other`, or those that are not.
    private func filter(_ items: Items, in other: Items, keeping: Bool) throws -> Items {
        let keys = Set(try other.map(key))
        return try items.filter { keys.contains(try key($0)) == keeping }
    }

    private func booleans(_ items: Items) throws -> [Bool] {
        try items.compactMap(\.operand).map {
            guard case .boolean(let value) = $0 else { throw mismatch($0, expected: "Booleans") }
            return value
        }
    }
}
