/// What a user can do about a refusal by one of the core contracts.
enum RefusalHint {
    static func text(_ reason: String) -> String? {
        switch reason {
        case "already-exists": "the entry already exists; no change is needed"
        case "unknown-subject": "`cairn person list` shows people, their roles and keys"
        case "unknown-role": "use a role that the network defines, for example practitioner"
        case "last-administrator": "grant the administrator role to another person first"
        case "member-orders":
            "this member runs the ordering node; first run `cairn network ordering etcd`, or "
                + "`cairn network ordering replace` if that node is gone"
        case "last-member": "a network needs one member; admit another first"
        case "key-revoked": "this wallet's key was revoked; use another wallet"
        case "outside-window": "compare this machine's clock with the server's"
        case "unknown-contract":
            "the ledger does not run this contract yet: upgrade every member's node, then run "
                + "`cairn network activate`; `cairn network contracts` shows what it runs"
        case "version-not-active":
            "`cairn network contracts` shows which versions the ledger runs"
        case "contract-paused": "the members have paused this contract; wait until they resume it"
        case "activation-waits": "cancel the pending activation, or wait for its height"
        case "height-passed":
            "the ledger has passed that height; run `cairn network activate` with a larger --after"
        case "stamp-not-allowed": "the policy does not require your signature"
        case "already-stamped": "you have already signed this"
        case "legal-hold", "unknown-hold": "`cairn erasure list` shows holds, and who placed them"
        case "erasure-waits", "erasure-closed", "unknown-erasure":
            "`cairn erasure list` shows the erasure's status"
        case "same-officer":
            "a different person must decide an appeal or review a break-glass access"
        case "unknown-emergency", "emergency-reviewed":
            "`cairn emergency list` shows the status of the break-glass access"
        case "unknown-share", "share-over": "`cairn share list` shows the share's status"
        case "policy-invalid":
            "the policy must be satisfiable; for a member's files, by that member's own people"
        case "basis-holds":
            "end the consent, care relationship or break-glass access behind this share"
        case "no-recovery":
            "this person has no recovery plan in effect; an administrator "
                + "can add a key with `cairn person add-key`"
        case "key-not-yet": "this key is not valid yet; use another key until it is"
        case "proposal-expired", "proposal-closed": "`cairn network proposals` shows its status"
        default: nil
        }
    }
}
