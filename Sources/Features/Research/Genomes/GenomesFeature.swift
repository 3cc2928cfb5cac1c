package import CairnKit
import Cohorts
import Studies

/// Patients' variants from VCF files, and a GA4GH Beacon that counts their carriers.
package enum GenomesFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [SecureSums.self, StudyService.self]

    package static let stores = [BeaconService.declaration]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            GenomeService(), as: (any Importer).self, (any Refiler).self, (any VariantSource).self)
        context.services.add(try BeaconService(context), as: (any SummandSource).self)
    }
}

extension CairnNode {
    var genomes: GenomeService { services[GenomeService.self] }
    var beacon: BeaconService { services[BeaconService.self] }
}
