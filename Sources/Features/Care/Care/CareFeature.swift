package import CairnKit
import Formulary
import Prescriptions
import Sharing
import Terminology

/// A clinic's day in the console: front desk, consultation, chart entries, referrals, cash desk,
/// recalls and ward. All but unsigned drafts and the profile are ordinary FHIR records.
package enum CareFeature: EndpointProvider, NodeFeature, NoticeKindProvider, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any ChartContributor.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]
    package static let stores = [
        ClinicProfileStore.declaration, ErasedInvoices.declaration, Numbering.declaration,
    ]
    package static let noticeKinds = Notice.Kind.appointments + DueDoses.noticeKinds
    package static let requiredServices: [any Sendable.Type] = [
        FormularyStore.self, ShareExchange.self, TermStore.self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(try ClinicProfileStore(context), as: (any SiteProfile).self)
        context.services.add(try Numbering(context))
        context.services.add(try ErasedInvoices(context), as: (any ErasureParticipant).self)
        context.services.add(
            CashBookRule(index: context.records.index), as: (any WriteRuleSource).self)
        let service = CareService(context)
        context.services.add(service, as: (any RecordNoticeSource).self)
        _ = Worklist(UnbilledVisits(records: context.records), context)
        _ = Worklist(CurrentInvoices(records: context.records), context)
        _ = Worklist(ActiveBeds(records: context.records), context)
        context.services.add(
            service.doses, as: (any BackgroundWorker).self, (any RecordNoticeSource).self)
    }

    package static let endpoints: [Endpoint] = [
        EntryForm.all.flatMap(\.endpoints).inEmergencies, areas.flatMap { $0.endpoints },
        StatusChange.all.flatMap(\.endpoints).translated.inEmergencies,
        Endpoint.form(
            "/care/register", name: "registerPatient", permission: .roles(CareRoles.reception),
            summary: "Registers a patient."
        ) { try await RegistrationPage($0).register() }.translated,
        Endpoint.form(
            "/care/requests/{id}", name: "careRequest", permission: .roles(CareRoles.doctors),
            summary: "A referral or request for an opinion, with its answers."
        ) { try await RequestPage($0).requestPage() }.translated, others,
    ].flatMap { $0 }

    private static let others = [
        Endpoint.post(
            "/care/requests/{id}/close", name: "closeCareRequest",
            permission: .roles(CareRoles.doctors),
            summary: "Closes a referral or request for an opinion."
        ) { try await RequestPage($0).closeRequest() }.translated,
        Endpoint.page(
            "/care/requests", name: "careRequests", permission: .roles(CareRoles.doctors),
            summary: "The caller's referrals and requests for an opinion.", problems: [404]
        ) { try await Worklists($0).requestsPage() }.translated,
        Endpoint.page(
            MedicationPage.medicinesPath("{id}"), name: "medicationList",
            permission: .roles(CareRoles.medication),
            summary: "A patient's current and past medicines, and vaccinations."
        ) { try await MedicationPage($0).medicationPage() }.translated.inEmergencies,
    ]
}

extension CareFeature: PageContributor {
    package static let assets = areas.reduce(
        into: [
            "care.css": Asset.File(PackageResources.care_css, "text/css; charset=utf-8"),
            "medicines.css": Asset.File(PackageResources.medicines_css, "text/css; charset=utf-8"),
        ]
    ) { all, area in all.merge(area.assets) { first, _ in first } }

    package static func section(
        _ slot: PageSlot, for caller: Caller?, _ handlers: Handlers
    ) -> PageSection? {
        guard case .patientSearch = slot, let caller,
            !CareRoles.reception.isDisjoint(with: caller.roles)
        else { return nil }
        return { $0.buttonRow(localized("Register a new patient"), "/care/register") }
    }

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        [
            (CareRoles.reception, PageLink(localized("Front desk"), "/care/schedule")),
            (CareRoles.clinicians, PageLink(localized("Ward"), "/care/ward")),
            (CareRoles.clinicians, PageLink(localized("Recall lists"), "/care/recalls", .care)),
            (CareRoles.reception, PageLink(localized("Cash desk"), "/care/invoices")),
            (CareRoles.doctors, PageLink(localized("Referrals"), "/care/requests", .care)),
            (
                Set([Role.registrationClerk]),
                PageLink(localized("Register"), "/care/register", .care)
            ),
        ].filter { !$0.0.isDisjoint(with: caller.roles) }.map(\.1)
    }

    package static func content(
        _ slot: ContentSlot, _ call: Call, _ handlers: Handlers
    ) async throws -> PageSection? {
        guard let caller = call.caller else { return nil }
        let isStaff = !CareRoles.reception.isDisjoint(with: caller.roles)
        func handler() throws -> CareReader { try CareReader(RouteContext(handlers, call)) }
        switch slot {
        case .home:
            let hasAccount = caller.holds(.patient) || caller.holds(.guardian)
            var own: PageSection?
            if hasAccount {
                own = try await RemoteVisits(care: handler()).ownSection()
                own = try await PatientBills(care: handler()).home(after: own)
            }
            guard isStaff else { return own }
            let work = try await Worklists(care: handler()).home()
            return { [own] html in
                own?(&html)
                work(&html)
            }
        case .patientActions:
            return nil
        case .patient(let patient):
            let care = try handler()
            return try await PatientSections(care: care).plannedCare(
                .init(patient, for: care.reader))
        case .record(let stored, _):
            return try await PatientSections(care: handler()).panel(.init(stored))
        }
    }
}

extension CareFeature: ChartContributor {
    package static func actions(for patient: StoredVersion, _ context: RouteContext) async throws
        -> [PatientAction]
    {
        try await PatientSections(context).actions(.init(patient, for: context.reader))
    }

    package static func layout(for patient: StoredVersion, _ context: RouteContext) async throws
        -> ChartLayout
    {
        let care = try CareReader(context)
        var all = ChartLayout()
        for area in areas {
            let layout = try await area.layout(for: .init(patient, for: care.reader), care)
            all.tabs += layout.tabs
            all.sidePanels += layout.sidePanels
            all.alerts += layout.alerts
        }
        return all
    }
}

/// Who may use which form.
enum CareRoles {
    static let doctors: Set<Role> = [.practitioner]
    static let clinicians = doctors.union([.nurse])
    static let medication = clinicians.union([.pharmacist, .patient, .guardian])
    static let reception = clinicians.union([.registrationClerk])
}
