import ConsoleKit
import FeatureKit
import HTTPKit
import Localization
import NodeSupport
import RecordStore

/// What the caller can do for a patient: three buttons, and a menu of the rest by group.
struct ActionMenu {
    private var actions: [PatientAction] = []
    /// What features put in the slot `patientActions`.
    private let administration: [PageSection]
    private var isIncomplete = false

    private static let buttonsMax = 3

    init(for patient: StoredVersion, _ context: RouteContext) async throws {
        administration = try await context.handlers.content(
            .patientActions(patient: patient), context.call)
        for feature in context.node.features.all((any ChartContributor.Type).self) {
            do {
                actions += try await feature.actions(for: patient, context)
            } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
                isIncomplete = true
            }
        }
    }

    func write(to html: inout HTML) {
        if isIncomplete {
            html.paragraph(
                localized("Some actions are missing: a record cannot be read."), style: "alert")
        }
        guard !actions.isEmpty || !administration.isEmpty else { return }
        let main = actions.sorted { $0.rank ?? .max < $1.rank ?? .max }.prefix(Self.buttonsMax)
        let rest = actions.filter { action in !main.contains { $0.path == action.path } }
        html.element("div", [("class", "buttons"), ("id", "actions")]) { html in
            for action in main { html.linkButton(action.label, action.path, isPrimary: true) }
            guard !actions.isEmpty else { return administration.forEach { $0(&html) } }
            guard !rest.isEmpty || !administration.isEmpty else { return }
            html.element("details", [("class", "menu")]) { html in
                html.element("summary", localized("More"))
                html.element("div") { html in
                    for group in PatientAction.Group.allCases {
                        write(group, rest.filter { $0.group == group }, &html)
                    }
                }
            }
        }
    }

    private func write(_ group: PatientAction.Group, _ links: [PatientAction], _ html: inout HTML) {
        let sections = group == .administration ? administration : []
        guard !links.isEmpty || !sections.isEmpty else { return }
        html.element("section") { html in
            html.element("h2", group.title)
            for link in links { html.linkButton(link.label, link.path) }
            for section in sections { section(&html) }
        }
    }
}
