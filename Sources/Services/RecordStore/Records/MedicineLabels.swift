import Synchronization

/// Lets a formulary, which opens after the record store, label medicines by their names.
package final class MedicineLabels: Sendable {
    /// Gives the sensitivity classes of a medicine's name.
    package typealias Source = @Sendable (String) -> Set<String>

    private let source = Mutex<Source?>(nil)

    /// Applies to every later write and relabelling.
    package func use(_ source: @escaping Source) { self.source.withLock { $0 = source } }

    func classes(of name: String) -> Set<String> {
        // Generic, because `withLock` on a known function type writes the function back inside two
        // more thunks, so that each call is slower and deeper than the last.
        func value<Value: Sendable>(of mutex: borrowing Mutex<Value>) -> Value {
            mutex.withLock { $0 }
        }
        return value(of: source)?(name) ?? []
    }
}
