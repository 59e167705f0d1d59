using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Sessions.Volumes;

/// <summary>Signs and verifies the metadata (identity) that a node keeps beside its copy of a volume. After a cluster
/// restore, the managers use it to find the newest copy, which has the highest generation. The signature, an HMAC,
/// prevents a compromised worker, or a host of another cluster, from claiming to have that copy. Pure.</summary>
internal static class VolumeIdentities
{
    /// <summary>The identities that the node has yet to write to its disk.</summary>
    /// <param name="reported">the description as the agent sent it</param>
    public static ImmutableArray<VolumeIdentityUpdate> UpdatesFor(
        StateSnapshot state, NodeId node, NodeDescription reported)
    {
        var onNode = (reported.Volumes?.Volumes ?? []).ToLookup(volume => volume.Name, volume => volume.Identity);
        return
        [
            .. from copy in state.VolumesOn(node)
               where copy is { RemovalId: "", IsFolder: false }
               let identity = Signed(state, VolumeIdentity.Of(copy))
               where identity.MayOverwrite(onNode[copy.EngineName].FirstOrDefault()) // by Docker volume name
               where copy.Lock is not { IsLoading: true } // a restore that is loading a dump may still be rolled back
               select new VolumeIdentityUpdate
               {
                   Volume = VolumeReference.To(copy),
                   Identity = identity with
                   {
                       Successor = SuccessorOf(state, copy),
                       RestoreId = state.Cluster?.Restores.LastOrDefault()?.Id, // identifies the last cluster restore
                   },
               },
        ];
    }

    /// <summary>Prepares a report for the Raft log. To save space, it keeps only new, authentic identities.</summary>
    public static VolumeInventory ToStore(StateSnapshot state, NodeId node, VolumeInventory reported) => reported with
    {
        Volumes = [.. reported.Volumes.Select(item => item with { Identity = IdentityToStore(state, node, item) })],
    };

    private static VolumeIdentity? IdentityToStore(StateSnapshot state, NodeId node, EngineVolume volume)
    {
        if (volume.Identity is not { } identity)
            return null;
        if (identity.Owner is { } owner && !ImageVolumes.IsOwnerOf(identity.Name, owner))
            identity = identity with { Owner = null };
        if (identity.HostPath is { } path
            && PathNames.OfHostPath(path.Source) != EngineNames.DisplayName(identity.Name))
            return null;
        var copyInState = state.Volumes.GetValueOrDefault($"{identity.Name}/{node.Value}/{volume.Name}");
        // Without a signature, a node can only add a stale copy, which no task mounts until a user chooses it.
        if (identity.IsUnrecorded)
            return copyInState is null && VolumeInventory.IsAnonymous(volume.Name)
                ? VolumeIdentity.Unrecorded(EngineNames.NamespaceOf(identity.Name), identity.Owner!, volume.Name)
                : null;
        var successor = UnrecordedSuccessorOf(state, identity);
        var isNewerThanState = copyInState is null || copyInState.Generation < identity.Generation
            || successor is not null; // the identity names a newer copy that the state lacks
        return isNewerThanState && IsAuthentic(state, identity) ? identity with { Successor = successor } : null;
    }

    /// <summary>For a stale copy (one that was replaced, as in a failover), the next newer usable copy. The stale
    /// copy's node records it, because the managers may be lost before the newer copy's own node has done so.</summary>
    private static VolumeSuccessor? SuccessorOf(StateSnapshot state, Volume copy)
    {
        if (!copy.IsStale || copy.IsIncomplete)
            return null;
        var successor = state.CopiesOf(copy.Name)
            .Where(other => other is { IsActive: true, Lock: not { IsLoading: true } }
                && other.Generation > copy.Generation)
            .MinBy(other => other.Generation);
        return successor is null ? null : VolumeSuccessor.Of(Signed(state, VolumeIdentity.Of(successor)));
    }

    /// <summary>The reported successor, if it is authentic and newer than every copy in the state.</summary>
    private static VolumeSuccessor? UnrecordedSuccessorOf(StateSnapshot state, VolumeIdentity identity)
    {
        if (identity.Successor is not { } successor)
            return null;
        var isKnown = state.CopiesOf(identity.Name).Any(copy => copy.Generation >= successor.Generation);
        return !isKnown && IsAuthentic(state, successor.ToIdentity(identity.Name)) ? successor : null;
    }

    private static bool IsAuthentic(StateSnapshot state, VolumeIdentity identity) =>
        CredentialDigest.FixedTimeEquals(Signed(state, identity).Signature, identity.Signature);

    private static VolumeIdentity Signed(StateSnapshot state, VolumeIdentity identity) => identity with
    {
        Signature = TagSignature.Sign(state.Cluster, string.Join(
            '\n', "volume identity", identity.Id, identity.Name, identity.StoredDataId, identity.Generation,
            identity.IsStale, identity.IsIncomplete, identity.IsPerNode, string.Join(' ', identity.Slots))),
    };
}
