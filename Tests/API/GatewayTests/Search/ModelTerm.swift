import Foundation

/// One search value, and which values of a resource it matches according to R4.
struct ModelTerm {
    let text: String
    let matches: (ModelValue) -> Bool
}

extension Dice {
    private static let prefixes = ["", "", "eq", "ne", "gt", "lt", "ge", "le", "sa", "eb", "ap"]

    /// A modifier that suits the kind of a value, mostly none.
    func modifier(for sample: ModelValue) -> String {
        switch sample {
        case .code: pick(["", "", ":not"])
        case .token: pick(["", "", "", ":not", ":text"])
        case .string: pick(["", "", ":exact", ":contains"])
        case .uri: pick(["", ":below", ":above"])
        case .reference(let target): pick(["", "", ":" + target.prefix { $0 != "/" }])
        case .logicalReference: ":identifier"
        case .date, .quantity, .composite, .words: ""
        }
    }

    /// A search value that is near a stored one.
    func term(near sample: ModelValue, modifier: String = "") -> ModelTerm {
        switch sample {
        case .code(let code):
            return ModelTerm(text: code) { if case .code(code) = $0 { true } else { false } }
        case .token(let system, let code, _):
            return modifier == ":text" ? displayTerm() : tokenTerm(system, code)
        case .string(let text, _): return stringTerm(text, modifier)
        case .date: return dateTerm()
        case .quantity(let quantity): return quantityTerm(near: quantity)
        case .uri(let uri):
            return ModelTerm(text: uri) { value in
                guard case .uri(let stored) = value else { return false }
                if modifier == ":below" { return stored.hasPrefix(uri) }
                return modifier == ":above" ? uri.hasPrefix(stored) : stored == uri
            }
        case .reference(let target):
            let id = target.drop { $0 != "/" }
            let isBare = !modifier.isEmpty || chance(30)
            return ModelTerm(text: isBare ? String(id.dropFirst()) : target) { value in
                guard case .reference(let stored) = value else { return false }
                guard modifier.isEmpty else { return stored == modifier.dropFirst() + id }
                return isBare ? stored.hasSuffix(id) : stored == target
            }
        case .logicalReference(let token):
            return ModelTerm(text: token) {
                if case .logicalReference(token) = $0 { true } else { false }
            }
        case .composite(let components):
            let parts = components.map { term(near: pick($0)) }
            return ModelTerm(text: parts.map(\.text).joined(separator: "$")) { value in
                guard case .composite(let stored) = value else { return false }
                return zip(parts, stored).allSatisfy { $1.contains(where: $0.matches) }
            }
        case .words: return wordsTerm()
        }
    }

    private func tokenTerm(_ system: String?, _ code: String) -> ModelTerm {
        let escaped = code.replacing(",", with: "\\,").replacing("|", with: "\\|")
        let (namesSystem, namesCode) = pick([(false, true), (true, true), (true, system == nil)])
        let text = (namesSystem ? "\(system ?? "")|" : "") + (namesCode ? escaped : "")
        return ModelTerm(text: text) { value in
            guard case .token(let storedSystem, let storedCode, _) = value else { return false }
            return (!namesSystem || storedSystem == system) && (!namesCode || storedCode == code)
        }
    }

    private func displayTerm() -> ModelTerm {
        let text = pick(["new", "HARB", "evry", "newton", "old new", "bour"])
        return ModelTerm(text: text) { value in
            guard case .token(_, _, let display?) = value else { return false }
            return display.folded.wordStarts.contains { $0.hasPrefix(text.folded) }
        }
    }

    private func stringTerm(_ sample: String, _ modifier: String) -> ModelTerm {
        let start =
            modifier == ":contains" ? sample.dropFirst(number(0...2)) : pick(sample.wordStarts)
        let part = start.prefix(pick([1, 3, 5, 20])).trimmingCharacters(in: .whitespaces)
        let whole = modifier == ":exact" && chance(70) || part.allSatisfy { !$0.isLetter }
        let text = whole ? sample : pick([part, part.uppercased(), part.folded])
        return ModelTerm(text: text) { value in
            guard case .string(let stored, let isName) = value else { return false }
            switch modifier {
            case ":exact": return stored == text
            case ":contains": return stored.folded.contains(text.folded)
            default:
                let starts = isName ? stored.folded.wordStarts : [stored.folded[...]]
                return starts.contains { $0.hasPrefix(text.folded) }
            }
        }
    }

    private func dateTerm() -> ModelTerm {
        let prefix = pick(Self.prefixes)
        let date = date()
        return ModelTerm(text: prefix + date.text) { value in
            guard case .date(let stored) = value else { return false }
            let (asked, target) =
                date.hasTime ? (date.utc, stored.utc) : (date.written, stored.written)
            let isAbove = target.upperBound > asked.upperBound
            let isBelow = target.lowerBound < asked.lowerBound
            switch prefix {
            case "ne": return isAbove || isBelow
            case "gt": return isAbove
            case "lt": return isBelow
            case "ge": return isAbove || !isBelow
            case "le": return isBelow || !isAbove
            case "sa": return target.lowerBound >= asked.upperBound
            case "eb": return target.upperBound <= asked.lowerBound
            case "ap":
                let today = Int(Date().timeIntervalSince1970) / 86_400 * 86_400
                let gap = max(today - asked.upperBound, asked.lowerBound - today - 86_400)
                let reach = max((gap + 9) / 10, date.hasTime ? 3_600 : 86_400)
                return target.overlaps(asked.lowerBound - reach..<asked.upperBound + reach)
            default: return !isAbove && !isBelow
            }
        }
    }

    private func quantityTerm(near sample: ModelQuantity) -> ModelTerm {
        let prefix = pick(Self.prefixes)
        let (text, number) = decimal()
        let half = Decimal(5) / pow(10, max(text.drop { $0 != "." }.count, 1))
        let code = chance(75) ? sample.code ?? sample.unit : nil
        let system = code != nil && chance(70) ? sample.system : nil
        let unit = code.map { "|\(system ?? "")|\($0)" } ?? ""
        return ModelTerm(text: prefix + text + unit) { value in
            guard case .quantity(let stored) = value else { return false }
            var own: Decimal = 1
            var other: Decimal = 1
            if system == ModelQuantity.ucum {
                guard stored.system == system, let from = ModelQuantity.units[stored.code ?? ""],
                    let to = ModelQuantity.units[code ?? ""], from.dimension == to.dimension
                else { return false }
                own = to.factor
                other = from.factor
            } else if system != nil {
                guard stored.system == system, stored.code == code else { return false }
            } else if code != nil {
                guard stored.code == code || stored.unit == code else { return false }
            }
            let low = stored.low * other
            let high = stored.high * other
            let asked = number * own
            let isEqual = low >= asked - half * own && high < asked + half * own
            switch prefix {
            case "ne": return !isEqual
            case "gt": return high > asked
            case "lt": return low < asked
            case "ge": return high >= asked
            case "le": return low <= asked
            case "sa": return low > asked
            case "eb": return high < asked
            case "ap":
                // A tenth of the value, and never less than its precision.
                let reach = max(asked / 10, half * own)
                return low <= asked + reach && high >= asked - reach
            default: return isEqual
            }
        }
    }

    private func wordsTerm() -> ModelTerm {
        let asked = several(3...3) { String(pick(Self.words).prefix(pick([3, 5, 6]))) }
        let forms: [(text: String, holds: ([Bool]) -> Bool)] = [
            (asked[0], { $0[0] }),
            ("\(asked[0]) \(asked[1])", { $0[0] && $0[1] }),
            ("\(asked[0]) OR \(asked[1])", { $0[0] || $0[1] }),
            ("\(asked[0]) AND NOT \(asked[1])", { $0[0] && !$0[1] }),
            ("(\(asked[0]) OR \(asked[1])) AND \(asked[2])", { ($0[0] || $0[1]) && $0[2] }),
        ]
        let form = pick(forms)
        return ModelTerm(text: form.text) { value in
            guard case .words(let words) = value else { return false }
            return form.holds(asked.map { start in words.contains { $0.hasPrefix(start) } })
        }
    }
}

extension String {
    /// Without case and accents, and with one kind of apostrophe.
    var folded: String {
        let scalars = lowercased().decomposedStringWithCanonicalMapping.unicodeScalars
            .filter { $0.properties.generalCategory != .nonspacingMark }
        return String(String.UnicodeScalarView(scalars)).replacing("’", with: "'")
    }

    /// The rest of the text from the start of each word.
    fileprivate var wordStarts: [Substring] {
        [self[...]] + indices.filter { " -'’".contains(self[$0]) }.map { self[index(after: $0)...] }
    }
}
