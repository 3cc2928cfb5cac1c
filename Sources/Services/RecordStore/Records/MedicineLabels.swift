import Synchronization

/// Lets a formulary, which opens after the record store, label medicines by their names.
package final class MedicineLabels: Sendable {
    /// Gives the sensitivity classes of a medicine's name.
    package typealias Source = @Sendable (String) -> Set<String>

    private let source = Mutex<Source?>(nil)

    /// Applies to every later write and relabelling.
    package func use(_ source: @escaping Source) { self.source.withLock { $0 = source } }

    func classes(of name: String) -> Set<String> { source.withLock { $0 }?(name) ?? [] }
}
