package import CairnKit
import Terminology

/// Orders for tests and images, their results, and the acknowledgement of these.
package enum OrdersFeature: NodeFeature, SiteFileOwner {
    package static let extensionPoints: [Any.Type] = [
        (any ChartContributor.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any IndexContributor.Type).self,
        (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
        (any SiteFileOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [TermStore.self]
    package static let siteFiles = [
        SiteFile(CatalogueStore.fileName) { _ = try CatalogueStore($0) }
    ]

    /// The roles that acknowledge results: a doctor any, a nurse those of their own orders.
    static let acknowledging: Set<Role> = [.practitioner, .nurse]
    /// The roles that have a worklist.
    static let performing = Set(Department.allCases.map(\.role))
    /// Those who may be above a requester.
    static let staff = Set(Role.allCases).subtracting([.patient, .guardian])

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            try CatalogueStore(context.configuration.directory), as: (any HealthSource).self,
            (any TermSource).self)
        let critical = CriticalResults(context)
        let alarms = Alarms(critical, context)
        let notices = ResultNotices(ResultTracker(context))
        context.services.add(alarms, as: (any RecordNoticeSource).self)
        context.services.add(critical, as: (any RecordNoticeSource).self, (any ResultSource).self)
        context.services.add(notices, as: (any RecordNoticeSource).self)
        context.services.add(WithheldResults(alarms, notices), as: (any RecordNoticeSource).self)
        context.services.add(
            OldResults(critical, notices.tracker, context), as: (any RecordNoticeSource).self)
    }
}

extension OrdersFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .resultAwaits, .criticalResult, .resultEscalated, .unrequestedResult, .criticalVitals,
        .withheldResult, .oldResults(0),
    ]
}

extension OrdersFeature: IndexContributor {
    /// When an Observation was issued, if that was days after it was taken. R4 cannot search it.
    static let issuedParameter = "cairn-issued"
    /// Present if a result's sender flagged it as critical. R4 cannot search that either.
    static let flaggedParameter = "cairn-flagged"

    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        guard ResultPart.types.contains(row.type), let resource else { return [] }
        let flagged = SearchEntry(flaggedParameter, .token(system: nil, code: "critical"))
        var entries: [SearchEntry] = Flag(sentWith: resource)?.isCritical == true ? [flagged] : []
        guard row.type == "Observation" else { return entries }
        if CriticalScreen.hasPlainComponents(resource) {
            entries.append(
                SearchEntry(CriticalScreen.plainParameter, .token(system: nil, code: "true")))
        }
        return entries + issuedEntries(of: resource)
    }

    private static func issuedEntries(of resource: JSONView) -> [SearchEntry] {
        guard let issuedMs = resource["issued"]?.string.flatMap(FHIRTime.range)?.lowMs,
            let takenMs = resource.clinicalDate?.timeMs,
            takenMs < issuedMs - Duration.days(1).signedMs
        else { return [] }
        return [SearchEntry(issuedParameter, .date(lowMs: issuedMs, highMs: issuedMs))]
    }
}

extension CairnNode {
    var alarms: Alarms { services[Alarms.self] }
    var criticalResults: CriticalResults { services[CriticalResults.self] }
    var oldResults: OldResults { services[OldResults.self] }
    var resultNotices: ResultNotices { services[ResultNotices.self] }
    var withheldResults: WithheldResults { services[WithheldResults.self] }
}
