package import ChainStore
import NodeSupport
package import SearchIndex

extension ChainLogError: LoggableError {}
extension DiskError: LoggableError {}
extension IndexError: LoggableError {}
extension LedgerStoreError: LoggableError {}
