import CairnServer
import Contracts
import FeatureKit
import LedgerCore
import StandardContracts
import Testing

@testable import NodeSupport
@testable import NodeTestSupport

private protocol Point: Sendable {}
private struct Listed: Point {}
private struct Forgotten: Point {}
private struct Outsider {}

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

    @Test func eachServiceIsRegisteredForThePointsThatItConformsTo() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let services = test.node.services.registrations.map { ($0.service, $0.points) }
        #expect(services.count > StandardFeatures.all.count / 2)
        #expect(ExtensionPoints.mismatches(services) == [])
        try await test.stop()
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
