import CairnKit

struct OpenChartCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "open-chart", "Open the chart of a patient whom you do not treat, for twelve hours.",
        discussion: """
            Requires a clinical role. The patient and the privacy officer see the reason.
            """, examples: "41 --reason cover")

    private static let reasons = OpeningReason.choices.map(\.rawValue).joined(separator: ", ")

    @Argument(help: "The patient's id.") var patient: String
    @Option(help: "One of \(Self.reasons).") var reason: String

    func validate() throws { _ = try opening() }

    func call() throws -> PrintedCall {
        try OpeningHandler.open.call(body: opening()).printing {
            ["Patient/\($0.patient) is open to you"]
        }
    }

    private func opening() throws -> ChartOpening {
        guard let reason = OpeningReason.choices.first(where: { $0.rawValue == reason }) else {
            throw ValidationError("--reason must be one of \(Self.reasons)")
        }
        return ChartOpening(patient: patient, reason: reason)
    }
}
