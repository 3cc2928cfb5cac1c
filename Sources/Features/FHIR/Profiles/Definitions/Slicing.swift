import CairnKit

/// How the items of an element are assigned to its slices.
struct Slicing: Sendable {
    enum Kind: String {
        case value, pattern, exists, type, profile

        var comparesValues: Bool { self == .value || self == .pattern }
    }

    /// The part of FHIRPath that a discriminator may use.
    enum Step: Equatable {
        case child(String)
        case `extension`(String)
        case ofType(String)
        case resolve
    }

    /// `kind` is `nil` if R4 has no such kind.
    let discriminators: [(kind: Kind?, path: [Step])]
    let isOrdered: Bool
    /// `open`, `closed` or `openAtEnd`.
    let rules: String

    /// Extensions and choices are sliced without saying so.
    ///
    /// - Parameter stated: the element's own definition, then those that it inherits.
    init?(_ own: JSONView?, inheriting stated: [JSONView], element: String) {
        let listed = stated.map { $0.items("discriminator") }.first { !$0.isEmpty }
        if let listed {
            discriminators = listed.map {
                (Kind(rawValue: $0["type"]?.string ?? ""), Self.steps($0["path"]?.string ?? ""))
            }
        } else if element == "extension" || element == "modifierExtension" {
            discriminators = [(.value, [.child("url")])]
        } else if element.hasSuffix("[x]") {
            discriminators = [(.type, [])]
        } else {
            guard !stated.isEmpty else { return nil }
            discriminators = []
        }
        isOrdered = own?["ordered"]?.bool ?? false
        rules = own?["rules"]?.string ?? "open"
    }

    private static func steps(_ path: String) -> [Step] {
        var isInCall = false
        let parts = path.split { character in
            if "()".contains(character) { isInCall = character == "(" }
            return character == "." && !isInCall
        }
        return parts.filter { $0 != "$this" }.map { part in
            let argument = String(part.drop { $0 != "(" }.filter { !"()'\" ".contains($0) })
            switch part.prefix(while: { $0 != "(" }) {
            case "resolve": return .resolve
            case "ofType", "as": return .ofType(argument)
            case "extension" where !argument.isEmpty: return .extension(argument)
            default: return .child(String(part.prefix { $0 != "[" }))
            }
        }
    }
}
