package import Crypto
import FoundationEssentials
package import LedgerCore
import SwiftProtobuf

/// A key scope and its ring keys, unwrapped.
package struct Keyring: Sendable {
    package let compartment: KeyScope
    /// By epoch.
    package let ringKeys: [UInt32: SymmetricKey]
    /// By epoch: what the keys of slots are expanded from.
    package let slotRoots: [UInt32: KeyRoot]

    /// A keyring with a fresh handle and a fresh key for epoch 1.
    package init(patient: Identifier?, sensitivityClass: UInt32, subject: Identifier) {
        compartment = KeyScope(
            patient: patient, sensitivityClass: sensitivityClass, subject: subject,
            handle: Identifier.random(), epoch: 1)
        ringKeys = [1: SymmetricKey(size: .bits256)]
        slotRoots = ringKeys.mapValues(KeyRoot.init)
    }

    /// The same key scope with a fresh key for its next epoch, and none of those before.
    func renewed() -> Keyring {
        let old = compartment
        let epoch = old.epoch + 1
        return Keyring(
            KeyScope(
                patient: old.patient, sensitivityClass: old.sensitivityClass, subject: old.subject,
                handle: old.handle, epoch: epoch), [epoch: SymmetricKey(size: .bits256)])
    }

    package init(_ compartment: KeyScope, _ ringKeys: [UInt32: SymmetricKey]) {
        self.compartment = compartment
        self.ringKeys = ringKeys
        slotRoots = ringKeys.mapValues(KeyRoot.init)
    }

    /// The row of the keystore; ring keys are wrapped with AES-256-GCM under a key of the
    /// keystore's generation, bound to everything else in the row.
    package func encoded(_ wrapping: SymmetricKey) throws -> [UInt8] {
        var wire = WireKeyring()
        wire.patient = .init(compartment.patient?.bytes ?? [])
        wire.sensitivityClass = compartment.sensitivityClass
        wire.subject = .init(compartment.subject.bytes)
        wire.handle = .init(compartment.handle.bytes)
        wire.epochs = try ringKeys.sorted { $0.key < $1.key }.map { number, key in
            var epoch = WireKeyringEpoch()
            epoch.number = number
            let bound = Self.bound(wire, epoch: number)
            epoch.wrapped = .init(
                try SealedValue.seal(key.bytes, under: wrapping, binding: bound))
            return epoch
        }
        return try wire.serializedBytes()
    }

    /// Throws `damaged`, naming the key scope, where a row is not what `encoded` wrote for it.
    ///
    /// - Parameters:
    ///   - owner: the handle under which the row lies.
    ///   - wrapping: keys under which it may have been written.
    init(
        _ bytes: [UInt8], of owner: Identifier, wrapping: [SymmetricKey]
    ) throws(VaultError) {
        func damaged(_ reason: String) -> VaultError {
            .damaged(place: "key scope \(owner)", reason: reason)
        }
        guard let wire = try? WireKeyring(serializedBytes: bytes), wire.unknownFields.data.isEmpty,
            wire.patient.isEmpty || wire.patient.count == Identifier.size,
            let subject = Identifier(wire.subject), let handle = Identifier(wire.handle),
            let newest = wire.epochs.map(\.number).max()
        else { throw damaged("its keyring cannot be decoded") }
        guard handle == owner else {
            throw damaged("the stored keyring belongs to another key scope")
        }
        var ringKeys: [UInt32: SymmetricKey] = [:]
        for epoch in wire.epochs {
            let bound = Self.bound(wire, epoch: epoch.number)
            guard epoch.unknownFields.data.isEmpty, ringKeys[epoch.number] == nil,
                let key = wrapping.lazy.compactMap({
                    SealedValue.open([UInt8](epoch.wrapped), under: $0, binding: bound)
                }).first
            else { throw damaged("its keyring was altered, or is older than the newest keys") }
            ringKeys[epoch.number] = SymmetricKey(data: key)
        }
        self.ringKeys = ringKeys
        slotRoots = ringKeys.mapValues(KeyRoot.init)
        compartment = KeyScope(
            patient: Identifier(wire.patient), sensitivityClass: wire.sensitivityClass,
            subject: subject, handle: handle, epoch: newest)
    }

    private static func bound(_ wire: WireKeyring, epoch: UInt32) -> [UInt8] {
        var bytes = Domain.keyring.prefix + [UInt8(wire.patient.count)] + [UInt8](wire.patient)
        bytes.append(bigEndian: wire.sensitivityClass)
        bytes += [UInt8](wire.subject) + [UInt8](wire.handle)
        bytes.append(bigEndian: epoch)
        return bytes
    }
}

/// A short value under AES-256-GCM: random nonce (12), ciphertext, tag (16).
package enum SealedValue {
    package static func seal(_ value: [UInt8], under key: SymmetricKey, binding: [UInt8]) throws
        -> [UInt8]
    {
        let nonce = try AES.GCM.Nonce(data: Entropy.bytes(12))
        let box = try AES.GCM.seal(value, using: key, nonce: nonce, authenticating: binding)
        guard let combined = box.combined else { throw CryptoKitError.incorrectParameterSize }
        return combined.withUnsafeBytes { [UInt8]($0) }
    }

    /// Decrypts a value; `nil` if the key, the binding or any byte differs.
    package static func open(_ bytes: [UInt8], under key: SymmetricKey, binding: [UInt8])
        -> [UInt8]?
    {
        guard let box = try? AES.GCM.SealedBox(combined: bytes),
            let value = try? AES.GCM.open(box, using: key, authenticating: binding)
        else { return nil }
        return value.withUnsafeBytes { [UInt8]($0) }
    }
}
