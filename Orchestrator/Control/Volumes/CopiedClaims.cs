using Orchestrator.Core.Images;

namespace Orchestrator.Control.Volumes;

/// <summary>A second copy of a service with a claim would be the second writer that the claim forbids, whichever was
/// created first. Another program on the same files, such as a backup or an upgrade job, gets no claim. Pure.</summary>
public static class CopiedClaims
{
    /// <param name="id">of the spec's service; null if it is not stored yet</param>
    public static ResolvedDefaults AddTo(
        ResolvedDefaults defaults, StateSnapshot state, ServiceId? id, ServiceSpec spec)
    {
        if (!MayCopy(spec, defaults))
            return defaults;
        var all = state.AllNamespaces;
        var index = ServerOf(defaults) is null ? ServicesBySource.WithStatedClaim(all) : ServicesBySource.Writers(all);
        var copies = WritableMounts.Of(spec.Template.Container)
            .SelectMany(mount => index.Around(WriterGate.SourceOf(spec.Namespace, mount)))
            .Where(other => other.Id != id)
            .SelectMany(other => From(other, SingleWriter.ClaimsOf(other.Spec, all.DefaultsOf(other)), spec, defaults))
            .DistinctBy(claim => claim.Target).ToArray();
        return copies.Length == 0 ? defaults : defaults with { Claims = defaults.Claims.AddRange(copies) };
    }

    /// <summary>The claims that a spec gets because of one holder's claims.</summary>
    public static IEnumerable<WriterClaim> From(
        Service holder, IEnumerable<WriterClaim> claims, ServiceSpec spec, ResolvedDefaults defaults)
    {
        if (!MayCopy(spec, defaults) || !RunSameProgram(spec.Template.Container, holder.Spec.Template.Container))
            return [];
        IEnumerable<WriterClaim> candidates = ServerOf(defaults) is { } server
            ? [server]
            : WritableMounts.Of(spec.Template.Container).Select(mount => new WriterClaim { Target = mount.Target });
        var owner = WriterClaims.NameOf(holder, spec.Namespace);
        return
            from held in ClaimedFiles.Of(holder.Spec, claims)
            from candidate in candidates
            let claim = candidate with { Scope = ClaimScope.All, CopiedFrom = owner }
            where ClaimedFiles.Of(spec, [claim]).Any(files => files.ConflictsWith(held, isSameService: false))
            select claim;
    }

    internal static bool RunSameProgram(ContainerSpec one, ContainerSpec other) =>
        one.Command.Concat(one.Args).SequenceEqual(other.Command.Concat(other.Args))
        && (one.Image == other.Image || ImageName.NamesOf(one.Image)[0] == ImageName.NamesOf(other.Image)[0]);

    /// <summary>A service that runs a known server has its own claim, and exec --new runs another command.</summary>
    private static bool MayCopy(ServiceSpec spec, ResolvedDefaults defaults) =>
        !defaults.Claims.Any(claim => claim.Scope == ClaimScope.All) && !spec.Labels.ContainsKey(OneOffLabels.Source);

    private static WriterClaim? ServerOf(ResolvedDefaults defaults) =>
        defaults.Claims.FirstOrDefault(claim => claim is { Server: not DatabaseKind.None, Container: "" });
}
