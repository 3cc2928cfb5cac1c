package import CairnKit
import ProgramsContract

/// Contracts that members write themselves, in WebAssembly.
package enum ProgramsFeature: NodeFeature, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any ContractProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self,
    ]

    package static let contract: any LedgerContract.Type = ProgramContract.self

    package static func open(_ context: NodeContext) {
        let runner = ProgramRunner(main: context.ledgers.main)
        context.services.add(runner, as: (any BackgroundWorker).self, (any ChannelWorker).self)
        context.services.add(
            ProgramPreflight(state: context.records.state, runner: runner, clock: context.clock),
            as: (any ChannelValidator).self, (any IntentValidator).self)
    }
}
