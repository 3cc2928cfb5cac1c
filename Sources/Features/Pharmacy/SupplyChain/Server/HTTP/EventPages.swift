import CairnKit
import EPCIS
import SupplyChainContract

extension SupplyChain {
    /// Each costs a look at its packs, and a code finds the older ones.
    static let listedEventsMax = 100

    /// This member's events with their effects: all, or those that name a pack or container.
    func listedEvents(about code: String?) async throws -> [EventLine] {
        do {
            let epc = try code.map { EPC(try TradeUnit($0).uri) }
            return try await eventLines(about: epc, limit: Self.listedEventsMax)
        } catch let error as PackCodeError {
            throw error.asBadRequest
        }
    }
}

extension EventEffect {
    fileprivate var label: String {
        switch result {
        case .applied: "applied"
        case .waiting: "waiting"
        case .noEffect: "no effect"
        case .retracted: "corrected"
        case .refused: "refused"
        }
    }

    /// In lower case.
    var words: String { detail.isEmpty ? label : "\(label): \(detail)" }
}

extension EventLine {
    /// In lower case.
    var stepWords: String { Journey.Step.words(for: step) }
}

extension PackPages {
    /// GET /packs/events
    func packEventsPage() async throws -> Response {
        let code = try call.packCode()
        var lines = [EventLine]()
        var problem = String?.none
        do {
            lines = try await node.supplyChain.listedEvents(about: code)
        } catch let error as NodeError where error.code == .badRequest {
            problem = error.message
        }
        let rows = lines.map { Self.cells(of: $0, about: code) }
        return await page(title: "Supply events") { html in
            html.scanner("/packs/events", button: "Show its events", problem: problem)
            guard problem == nil else { return }
            html.paragraph(
                "Your organisation's events" + (code.map { " that name \($0)" } ?? "")
                    + ", up to \(SupplyChain.listedEventsMax). Those that wait come first.",
                style: "quiet")
            html.table(
                ["Step", "Time", "Effect", "Details", "Mistake"], rows: rows,
                empty: "Events appear here once packs are handled or a document is captured.")
        }
    }

    private static func cells(of line: EventLine, about code: String?) -> [Cell] {
        func capitalised(_ words: String) -> String {
            words.prefix(1).uppercased() + words.dropFirst()
        }
        let effect = line.effect
        let ms = Instant.parse(line.time) ?? 0
        let path =
            "\(PackAction.correct.path)?event=\(SearchLinks.encoded(line.key))"
            + (code.map { "&code=\(SearchLinks.encoded($0))" } ?? "")
        return [
            .text(capitalised(line.stepWords)), .content { $0.time(ms: ms) },
            .status(capitalised(effect.label), isUrgent: effect.result == .waiting),
            .text(capitalised(effect.detail)),
            effect.result == .retracted ? .text(nil) : .link("Correct", path),
        ]
    }

    /// Names the event that a form is about to correct.
    func introduction(correcting key: String) async throws -> PageSection? {
        let lines = try await node.supplyChain.listedEvents(about: call.packCode())
        guard let line = lines.first(where: { $0.key == key }) else { return nil }
        return { html in
            html.element("p", [("class", "lead")]) { html in
                html.text("This takes back the \(line.stepWords) of ")
                html.time(ms: Instant.parse(line.time) ?? 0)
                html.text(" (\(line.effect.words)), for all the packs that it names.")
            }
        }
    }
}
