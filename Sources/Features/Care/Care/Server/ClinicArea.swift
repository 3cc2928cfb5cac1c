import CairnKit

/// A part of the clinic with its own routes, such as the front desk.
protocol ClinicArea: SendableMetatype {
    static var endpoints: [Endpoint] { get }
    /// Its forms on a patient's chart.
    static var forms: [EntryForm] { get }
    /// Its scripts and styles by file name.
    static var assets: [String: Asset.File] { get }
    /// What it adds to the frame of a patient's chart, for any caller.
    static func layout(for patient: CareRecord, _ care: CareReader) async throws -> ChartLayout
}

extension ClinicArea {
    static var forms: [EntryForm] { [] }
    static var assets: [String: Asset.File] { [:] }

    static func layout(for patient: CareRecord, _ care: CareReader) async throws -> ChartLayout {
        ChartLayout()
    }

    static var desk: Permissions.Rule { .roles(CareRoles.reception) }
    static var clinicians: Permissions.Rule { .roles(CareRoles.clinicians) }
    static var doctors: Permissions.Rule { .roles(CareRoles.doctors) }
    static var patients: Permissions.Rule { .roles([.patient, .guardian]) }
}

extension CareFeature {
    static let areas: [any ClinicArea.Type] = [
        DeskArea.self, ConsultationArea.self, CashArea.self, PreventionArea.self, WardArea.self,
        DischargeArea.self, ProfileArea.self,
    ]
}
