import ConsoleKit
import Identity
import Localization
import NodeSupport

/// What a person can untick on the consent screen. A choice is keyed by `Type` or `Type?filter`,
/// not by scope, so that it holds against every scope that overlaps it.
struct ScopeChoices {
    private static let offline = "offline_access"
    private let scopes: AskedScopes

    init(_ scopes: AskedScopes) { self.scopes = scopes }

    private var wildcards: [TokenScope.Grant] { scopes.grants.filter { $0.type == "*" } }

    private var types: [String] {
        var seen: Set<String> = ["*"]
        return ((wildcards.isEmpty ? [] : ScopeNames.types.map(\.key)) + scopes.grants.map(\.type))
            .filter { seen.insert($0).inserted }
    }

    /// The type's categories if all of it may be read, or else the filters that were asked for.
    private func filters(of type: String) -> [String] {
        let grants = scopes.grants.filter { ["*", type].contains($0.type) }
        guard
            grants.contains(where: {
                $0.query == nil && !$0.interactions.isDisjoint(with: .reading)
            })
        else {
            return Set(grants.compactMap(\.query)).sorted()
        }
        return ScopeNames.categories.filter { $0.type == type }.map(\.query)
    }

    /// The scopes that remain, separated by spaces.
    func text(without unticked: Set<String>) throws -> String {
        let keys = types.flatMap { type in [type] + filters(of: type).map { "\(type)?\($0)" } }
        guard unticked.isSubset(of: keys + [Self.offline]) else {
            throw NodeError(
                .badRequest, "without names a choice that was not offered",
                hint: "use the values of the page's checkboxes")
        }
        return scopes.words.flatMap { word -> [String] in
            guard !unticked.isDisjoint(with: keys), let grant = TokenScope.Grant(word[...]) else {
                return unticked.contains(word) ? [] : [word]
            }
            return (grant.type == "*" ? types : [grant.type]).filter { !unticked.contains($0) }
                .flatMap { type -> [String] in
                    let kept = filters(of: type).filter { !unticked.contains("\(type)?\($0)") }
                    if kept == filters(of: type) {
                        return [word.replacing("/*.", with: "/\(type).")]
                    }
                    if let query = grant.query { return kept.contains(query) ? [word] : [] }
                    // Changing or deleting cannot be filtered, and would reach unticked records.
                    let stem = "\(grant.context)/\(type)."
                    let reading = grant.interactions.intersection(.reading)
                    return (reading.isEmpty ? [] : kept.map { "\(stem)\(reading.text)?\($0)" })
                        + (grant.interactions.contains(.create) ? [stem + "c"] : [])
                }
        }.joined(separator: " ")
    }

    func write(_ html: inout HTML, patient: String) {
        let fixed =
            (scopes.isIdentified ? [localized("See your identity")] : [])
            + wildcards.map { ScopeNames.phrase($0, patient: patient) }
        if !fixed.isEmpty {
            html.element("ul") { for line in fixed { $0.element("li", line.asSentence) } }
        }
        if !types.isEmpty {
            html.element(
                "p",
                localized(
                    "Untick what it should not get. It then gets only the ticked kinds of record.")
                    + " " + localized("Records that fit none of them are then left out too."))
        }
        html.element("ul", [("class", wildcards.isEmpty ? "scopes" : "scopes many")]) { html in
            for type in types {
                let phrases = Set(
                    scopes.grants.filter { $0.type == type }.map {
                        ScopeNames.phrase(
                            .init(context: $0.context, type: type, interactions: $0.interactions),
                            patient: patient)
                    }
                ).sorted()
                html.element("li") { html in
                    html.checkbox(
                        type,
                        phrases.isEmpty
                            ? ScopeNames.records(type, nil) : Local.joined(phrases, separator: "; ")
                    )
                    for query in filters(of: type) {
                        html.checkbox("\(type)?\(query)", ScopeNames.records(type, query))
                    }
                }
            }
        }
        if scopes.isOffline {
            html.element("p", [("class", "scopes")]) {
                $0.checkbox(Self.offline, localized("Keep access while you are logged out"))
            }
        }
    }
}

extension HTML {
    fileprivate mutating func checkbox(_ key: String, _ label: String) {
        element("label") { html in
            html.void("input", [("type", "checkbox"), ("value", key), ("checked", "")])
            html.text(label.asSentence)
        }
    }
}

extension String {
    fileprivate var asSentence: String { prefix(1).uppercased() + dropFirst() }
}
