using Orchestrator.Control.Volumes;
using Orchestrator.Core.Guesses;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Resolves the defaults of each new revision, and stores them with it. Pure.</summary>
internal static class DefaultsAdmission
{
    public static ImmutableArray<Change> Admit(StateSnapshot state, ImmutableArray<Change> changes)
    {
        if (state.Format < Formats.Version06)
            return changes;
        return ImmutableArray.CreateRange(changes, change =>
            change is { BaseVersion: 0, Value: ServiceRevision revision } // version 0: newly created
                ? change with { Value = revision with { StoredDefaults = Resolve(state, revision.Spec) } }
                : change);
    }

    /// <param name="state">before the spec is stored</param>
    public static ResolvedDefaults Resolve(StateSnapshot state, ServiceSpec spec)
    {
        if (state.Format < Formats.Version06)
            return Version05Defaults.Of(spec);
        var defaults = ImageDefaults.Of(spec);
        if (!WritableMounts.Exist(spec.Template))
            return defaults;
        var old = state.AllNamespaces.In(spec.Namespace).ServiceNamed(spec.Name);
        var oldGroup = old is null ? null : state.DefaultsOf(old).Group;
        return defaults with
        {
            // A group that version 0.5 has deployed keeps its members through their updates.
            Group = oldGroup?.Name == defaults.Group?.Name ? oldGroup : defaults.Group,
            Claims = defaults.Claims.AddRange(CopiedClaims(state, spec, old)),
        };
    }

    /// <summary>A second copy of a service that declares a claim would be the second writer that the claim forbids.
    /// Another program on the same files, such as a backup, gets no claim.</summary>
    private static IEnumerable<WriterClaim> CopiedClaims(StateSnapshot state, ServiceSpec spec, Service? old) => (
        from other in state.AllNamespaces.Services.Values
        where !spec.Mode.IsJob && other.Id != old?.Id && ServiceOptions.SingleWriter.IsSet(other.Spec)
            && RunSameProgram(spec.Template.Container, other.Spec.Template.Container)
        from declared in ClaimedFiles.Of(other.Spec, WriterClaims.Of(state, other))
        from mount in WritableMounts.Of(spec.Template.Container)
        let owner = SecondWriters.NameOf(other, spec.Namespace)
        let claim = new WriterClaim { Target = mount.Target, Scope = ClaimScope.All, CopiedFrom = owner }
        where ClaimedFiles.Of(spec.Namespace, mount, claim).ConflictsWith(declared, isSameService: false)
        select claim).DistinctBy(claim => claim.Target);

    private static bool RunSameProgram(ContainerSpec one, ContainerSpec other) =>
        ImageName.NamesOf(one.Image)[0] == ImageName.NamesOf(other.Image)[0]
        && one.Command.Concat(one.Args).SequenceEqual(other.Command.Concat(other.Args));
}
