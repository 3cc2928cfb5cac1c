import CairnKit
import FoundationEssentials

/// The site's CDS Hooks service for `order-sign`, as `cds-hooks.json` names it.
struct CDSService: Sendable {
    let url: String
    /// Sent instead of a signed JWT.
    let token: String?

    /// Of the file, and of an answer: hundreds of cards.
    static let bytesMax = 1 << 20
    /// A screenful.
    private static let cardCharactersMax = 1_500
    private static let severities: [String: SafetyAlert.Severity] = [
        "critical": .severe, "warning": .moderate, "info": .minor,
    ]

    init(file: [UInt8]) throws {
        let json = try JSONDocument(parsing: file).root
        guard let url = json["url"]?.string, OAuthClient.isAddress(url),
            ["http://", "https://"].contains(where: url.hasPrefix)
        else {
            throw FormularyFault("url must be the service's https address, or http on this machine")
        }
        self.url = url
        token = json["token"]?.filled
        guard JSONObject(copying: json, without: ["url"]).members.count == (token == nil ? 0 : 1)
        else {
            throw FormularyFault("expected only url and an optional token, both strings")
        }
    }

    var receiver: Receiver {
        Receiver(
            .decisionSupport, URL(string: url)?.host() ?? "",
            detail: "Medicines, allergies, weight and age, without names")
    }

    /// The cards of an answer, with `nil` for each malformed one; `nil` if it has no list of cards.
    static func alerts(in answer: [UInt8]) -> [SafetyAlert?]? {
        guard let json = try? JSONDocument(parsing: answer).root, json["cards"]?.kind == .array
        else { return nil }
        return json.items("cards").map { card in
            guard let summary = card["summary"]?.filled else { return nil }
            let source = card["source"]?["label"]?.filled ?? "Decision support"
            let topic = ((card["source"]?["topic"]?["code"]?.string ?? "") + " " + summary)
                .lowercased()
            let words = topic.split { !$0.isLetter }.map(String.init)
            let text = "\(source): \(summary)" + (card["detail"]?.filled.map { " (\($0))" } ?? "")
            return SafetyAlert(
                kind: words.compactMap(SafetyAlert.Kind.init).first { $0 != .deceased }
                    ?? .interaction,
                severity: severities[card["indicator"]?.string ?? ""] ?? .severe,
                text: text.line(atMost: cardCharactersMax))
        }
    }
}
