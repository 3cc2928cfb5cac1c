import GRDB
import Synchronization

extension Database {
    /// Queries come in endless shapes, and GRDB's cache has no bound.
    private static let cachedShapesMax = 128
    private static let cachedBytesMax = 1_024
    private static let cachedShapes = Mutex<Set<String>>([])

    /// A statement of a query, cached if its shape is among the first. To prepare one takes longer
    /// than to run a lookup by identifier.
    func queryStatement(sql: String) throws -> Statement {
        let isCached =
            sql.utf8.count <= Self.cachedBytesMax
            && Self.cachedShapes.withLock { shapes in
                if shapes.count < Self.cachedShapesMax { shapes.insert(sql) }
                return shapes.contains(sql)
            }
        return try isCached ? cachedStatement(sql: sql) : makeStatement(sql: sql)
    }
}
