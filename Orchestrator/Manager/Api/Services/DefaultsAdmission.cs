using Orchestrator.Control.Volumes;
using Orchestrator.Core.Guesses;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Resolves the defaults of each new revision, and stores them with it. Pure.</summary>
internal static class DefaultsAdmission
{
    public static ImmutableArray<Change> Admit(StateSnapshot state, ImmutableArray<Change> changes) =>
        ImmutableArray.CreateRange(changes, change =>
            change is { BaseVersion: 0, Value: ServiceRevision revision } // version 0: newly created
                ? change with { Value = revision with { StoredDefaults = Resolve(state, revision.Spec) } }
                : change);

    /// <param name="state">before the spec is stored</param>
    public static ResolvedDefaults Resolve(StateSnapshot state, ServiceSpec spec)
    {
        var defaults = ImageDefaults.Of(spec);
        if (!WritableMounts.Exist(spec.Template))
            return defaults;
        var old = state.AllNamespaces.In(spec.Namespace).ServiceNamed(spec.Name);
        var oldGroup = old is null ? null : state.DefaultsOf(old).Group;
        return defaults with
        {
            // A group that is already deployed keeps its members through their updates.
            Group = oldGroup?.Name == defaults.Group?.Name ? oldGroup : defaults.Group,
            Claims = defaults.Claims.AddRange(CopiedClaims(state, spec, defaults, old)),
        };
    }

    /// <summary>A second copy of a service with a claim would be the second writer that the claim forbids. Another
    /// program on the same files, such as a backup or an upgrade job, gets no claim.</summary>
    private static IEnumerable<WriterClaim> CopiedClaims(
        StateSnapshot state, ServiceSpec spec, ResolvedDefaults defaults, Service? old)
    {
        // A service that runs a known server has its own claim, and exec --new runs another command.
        if (defaults.Claims.Any(claim => claim.Scope == ClaimScope.All) || spec.Labels.ContainsKey(OneOffLabels.Source))
            return [];
        var server = defaults.Claims.FirstOrDefault(claim => claim is { Server: not DatabaseKind.None, Container: "" });
        IEnumerable<WriterClaim> candidates = server is null
            ? WritableMounts.Of(spec.Template.Container).Select(mount => new WriterClaim { Target = mount.Target })
            : [server];
        var all = state.AllNamespaces;
        var copies =
            from other in server is null ? FeatureIndex.WithStatedClaim(all) : all.Services.Values
            where other.Id != old?.Id && RunSameProgram(spec.Template.Container, other.Spec.Template.Container)
            from held in ClaimedFiles.Of(other.Spec, WriterClaims.Of(state, other))
            from candidate in candidates
            let owner = SecondWriters.NameOf(other, spec.Namespace)
            let claim = candidate with { Scope = ClaimScope.All, CopiedFrom = owner }
            where ClaimedFiles.Of(spec, [claim]).Any(files => files.ConflictsWith(held, isSameService: false))
            select claim;
        return copies.DistinctBy(claim => claim.Target);
    }

    private static bool RunSameProgram(ContainerSpec one, ContainerSpec other) =>
        ImageName.NamesOf(one.Image)[0] == ImageName.NamesOf(other.Image)[0]
        && one.Command.Concat(one.Args).SequenceEqual(other.Command.Concat(other.Args));
}
