// The one import of a feature: the building blocks of its services, routes, pages and commands.
// Other features are imported by name. So are Foundation and SwiftProtobuf, which would hide parts
// of the standard library, such as `Decoder`, in every file.

@_exported public import AccessAudit
@_exported public import AccessPolicy
@_exported public import ArgumentParser
@_exported public import CLIKit
@_exported public import ClientKit
@_exported public import ChainStore
@_exported public import CivilTime
@_exported public import ClinicalModel
@_exported public import ConsoleAssets
@_exported public import ConsoleKit
@_exported public import Contracts
@_exported public import Crypto
@_exported public import FHIR
@_exported public import FHIRAPI
@_exported public import FHIRPath
@_exported public import FHIRSearch
@_exported public import FHIRXML
@_exported public import FeatureKit
@_exported public import HTTPKit
@_exported public import HTTPTypes
@_exported public import Hummingbird
@_exported public import Identity
@_exported public import Intake
@_exported public import KeyValue
@_exported public import LedgerAPI
@_exported public import LedgerCore
@_exported public import LedgerRuntime
@_exported public import Localization
@_exported public import Logging
@_exported public import MemberCalls
@_exported public import NodeSupport
@_exported public import Notifications
@_exported public import OfflineWrites
@_exported public import Ordering
@_exported public import PeerAPI
@_exported public import Proofs
@_exported public import RecordStore
@_exported public import Replication
@_exported public import SearchIndex
@_exported public import SignIn
@_exported public import Synchronization
@_exported public import Threads
@_exported public import Vault
@_exported public import VaultSharing

// Names that two of these modules declare. A declaration here hides both.
package typealias Digest = LedgerCore.Digest
package typealias Environment = CLIKit.Environment
package typealias RequestTarget = ClientKit.RequestTarget
