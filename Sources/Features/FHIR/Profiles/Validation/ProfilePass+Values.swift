import CairnKit
import Terminology

/// Fixed values, patterns, bounds, bindings and invariants.
extension ProfilePass: ConformanceChecker {
    /// Why an invariant cannot be evaluated.
    private struct Undecided: Error, CustomStringConvertible {
        let description: String
    }

    func checkValue(of node: FHIRPathNode, _ rule: ElementRule) {
        func fail(_ text: String) { report(.value, at: node.location, text, rule) }
        if let fixed = rule.fixed, node.json?.matches(fixed, exactly: true) != true {
            fail("The value must be exactly \(fixed.compact)")
        }
        if let pattern = rule.pattern, node.json?.matches(pattern, exactly: false) != true {
            fail("The value must match \(pattern.compact)")
        }
        if let limit = rule.maxLength, node.json?.string?.unicodeScalars.count ?? 0 > limit {
            fail("The value must have at most \(limit) characters")
        }
        func check(_ bound: JSONView?, _ words: String, beyond sign: Int) {
            guard let bound, node.json != nil else { return }
            guard let order = evaluator.order(node, bound) ?? order(node, fromNow: bound, sign)
            else {
                return unchecked(node, "the value cannot be compared with \(bound.compact)")
            }
            if order.signum() == sign { fail("The value must be \(words) \(bound.compact)") }
        }
        check(rule.minValue, "at least", beyond: -1)
        check(rule.maxValue, "at most", beyond: 1)
    }

    /// As the bound of a date, a duration counts back or forward from now.
    private func order(_ node: FHIRPathNode, fromNow bound: JSONView, _ sign: Int) -> Int? {
        guard let range = node.json?.string.flatMap(FHIRTime.range), let value = bound.exactNumber,
            let ms = UCUM.convert(value, from: bound["code"]?.string ?? "", to: "ms")
        else { return nil }
        let distance = sign < 0 ? settings.nowMs - range.highMs : range.lowMs - settings.nowMs
        return ExactDecimal(Int(distance)) > ms ? sign : 0
    }

    func check(_ node: FHIRPathNode, _ binding: ElementRule.Binding, _ rule: ElementRule) {
        // In a choice, the binding is for the coded types.
        if rule.types.count > 1, node.typeName == "string" { return }
        guard let codes = Self.codes(of: node), binding.isRequired || !codes.isEmpty else { return }
        let name = binding.valueSet.canonical
        switch membership(codes, in: binding.valueSet) {
        case .yes: break
        case .unknown:
            unchecked(
                node, "the value set \(name), or a code system that it uses, is not available")
        case .no where binding.isRequired:
            report(.codeInvalid, at: node.location, "The code must be in value set \(name)", rule)
        case .no:
            let text = "The code should be in value set \(name), if that has a suitable one"
            report(.codeInvalid, .warning, at: node.location, text, rule)
        }
    }

    typealias Codes = [(system: String?, code: String)]

    /// `nil` for what a binding does not apply to.
    static func codes(of node: FHIRPathNode) -> Codes? {
        guard let json = node.json else { return nil }
        if node.isPrimitive {
            return node.hasType("string") || node.hasType("uri")
                ? json.string.map { [(nil, $0)] } : nil
        }
        let isConcept = node.typeName == "CodeableConcept"
        guard isConcept || node.typeName == "Coding" || node.hasType("Quantity") else { return nil }
        return (isConcept ? json.items("coding") : [json]).compactMap { coding in
            coding["code"]?.string.map { (coding["system"]?.string ?? "", $0) }
        }
    }

    func membership(_ codes: Codes, in link: Profile.Link) -> Verdict {
        let valueSet = library.valueSet(link)
        return codes.map { Verdict(valueSet.contains($0.system, $0.code)) }.max() ?? .no
    }

    /// - Parameter hasOwnBudget: if so, one that is too costly stays unchecked.
    func check(
        _ node: FHIRPathNode, _ constraint: Constraint, of source: String, asElement: Bool = false,
        hasOwnBudget: Bool = false
    ) {
        let evaluator =
            hasOwnBudget
            ? ConstraintEvaluator(node, nowMs: settings.nowMs, checker: self) : evaluator
        do {
            let expression = try constraint.expression.get()
            guard
                let holds = try evaluator.holds(
                    expression, on: node, isTrusted: constraint.isTrusted, asElement: asElement)
            else { throw Undecided(description: "a value that it needs is absent") }
            guard !holds else { return }
            let text = "\(constraint.human) (\(constraint.key)) [\(source)]"
            fail(node, text, .invariant, isError: constraint.severity == .error)
        } catch let error as FHIRPathError where error.kind == .limit && !hasOwnBudget {
            stop(at: node, "in \(constraint.key), \(error.message)")
        } catch {
            unchecked(node, "invariant \(constraint.key) of \(source): \(error)")
        }
    }

    func conforms(_ node: FHIRPathNode, to url: String) throws -> Bool {
        guard let profile = library.profile(Profile.Link(canonical: url)) else {
            throw Undecided(description: "the profile \(url) is not available")
        }
        // The expression around this call is on the stack too.
        var conforms = false
        descend(at: node, levels: 16) { conforms = outcome(node, profile).errors.isEmpty }
        return conforms
    }

    func isMember(_ value: FHIRPathValue, of url: String) throws -> Bool {
        let codes = value.node.flatMap(Self.codes) ?? value.text.map { [(nil, $0)] } ?? []
        let verdict = membership(codes, in: Profile.Link(canonical: url))
        guard verdict == .unknown else { return verdict == .yes }
        throw Undecided(description: "the value set \(url) is not available")
    }
}

extension JSONView {
    /// The content of a base64Binary, which may have white space.
    var binary: [UInt8]? {
        Base64.decode(String(decoding: utf8.filter { $0 > 0x20 }, as: UTF8.self))
    }

    var compact: String {
        String(decoding: JSONValue(copying: self).bytes, as: UTF8.self)
    }

    /// Whether this has everything in a pattern, or with `exactly` that and nothing else.
    func matches(_ wanted: JSONView, exactly: Bool) -> Bool {
        guard kind == wanted.kind else { return false }
        switch kind {
        case .string: return utf8 == wanted.utf8
        case .number: return double == wanted.double
        case .boolean, .null: return bool == wanted.bool
        case .array where exactly:
            return elements.elementsEqual(wanted.elements) { $0.matches($1, exactly: true) }
        case .array:
            return wanted.elements.allSatisfy { item in
                elements.contains { $0.matches(item, exactly: false) }
            }
        case .object:
            return wanted.members.allSatisfy {
                self[$0.key.string ?? ""]?.matches($0.value, exactly: exactly) == true
            } && (!exactly || members.allSatisfy { wanted[$0.key.string ?? ""] != nil })
        }
    }
}
