import CairnServer
import Contracts
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import StandardContracts
import Testing

private protocol Point: Sendable {}
private struct Listed: Point {}
private struct Forgotten: Point {}
private struct Outsider {}

/// Each `TestMember` that starts checks the registrations of its services.
@Suite(.features) struct FeatureLookupTests {
    @Test func servicesAreFoundByTheirExtensionPointsAndTheirTypes() {
        let services = FeatureServices()
        services.add(Listed(), as: (any Point).self)
        services.add(Outsider())
        services.add(Listed(), as: (any Point).self)
        #expect(services.all((any Point).self).count == 2)
        #expect(services.all(Outsider.self).count == 1)
    }

    @Test func eachFeatureListsTheExtensionPointsThatItConformsTo() {
        let features = StandardFeatures.all.map { (value: $0 as Any, points: $0.extensionPoints) }
        #expect(ExtensionPoints.mismatches(features) == [])
    }

    @Test func nodesAndOfflineVerifiersRunTheSameContracts() {
        let own = StandardFeatures.all.contracts
        #expect(own.versions == ContractRegistry.standard.versions)
        #expect(own.stateKinds == ContractRegistry.standard.stateKinds)
    }

    @Test func aMissingOrWrongRegistrationIsFound() {
        let point: [Any.Type] = [(any Point).self]
        let found = ExtensionPoints.mismatches([
            (Listed(), point), (Forgotten(), []), (Outsider(), point),
        ])
        #expect(found == ["Forgotten: Point", "Outsider: Point"])
    }
}
