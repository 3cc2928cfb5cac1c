import Synchronization

/// Lets a formulary, which opens after the record store, label medicines by their names.
package final class MedicineLabels: Sendable {
    /// Gives the sensitivity classes of a medicine's name.
    package typealias Source = @Sendable (String) -> Set<String>

    private struct Formulary {
        var classes: Source = { _ in [] }
    }

    private let formulary = Mutex(Formulary())

    /// Applies to every later write and relabelling.
    package func use(_ source: @escaping Source) { formulary.withLock { $0.classes = source } }

    func classes(of name: String) -> Set<String> { formulary.withLock { $0 }.classes(name) }
}
