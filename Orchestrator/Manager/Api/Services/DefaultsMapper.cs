using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Describes the defaults in which a service differs from one in Swarm mode. Pure.</summary>
internal static class DefaultsMapper
{
    private const string StopGraceFlag = "--stop-grace-period";
    private const string StartPeriodFlag = "--health-start-period";

    /// <summary>The spec for <c>insertDefaults=true</c>, with the values that apply. Had it Swarm mode's values, a
    /// client that states one of those could not be told from one that writes this spec back.</summary>
    public static ServiceSpec FilledSpecOf(StateSnapshot state, Service service) =>
        SpecDefaults.Insert(SpecDefaults.WithStopGrace(state.ScaledSpecOf(service), state.DefaultsOf(service)));

    /// <returns>null if no such default applies</returns>
    public static IReadOnlyList<DefaultDto>? Of(StateSnapshot state, Service service) => Wire.OrNull(
    [
        .. MountValuesMapper.Of(state, service), .. Protections(service.Spec, WriterClaims.DefaultsOf(state, service)),
        .. Others(state, service),
    ]);

    /// <summary>Warns if an update ends a protection, as when a known image becomes a custom build.</summary>
    public static IEnumerable<string> LossWarnings(
        ServiceSpec old, ResolvedDefaults before, ServiceSpec spec, ResolvedDefaults after)
    {
        var container = spec.Template.Container;
        var lostScope = before.Claims.Max(claim => (ClaimScope?)claim.Scope);
        var isClaimLost = lostScope is not null && !after.Claims.Any(claim => claim.Scope >= lostScope)
            && !ServiceOptions.SingleWriter.IsSet(spec)
            && DatabaseServers.KindOf(container) == DatabaseImages.KindOf(container.Image); // else its node reports one
        return
            from item in Protections(old, before)
            where WritableMounts.Exist(spec.Template) && IsLost(item.Setting)
            select $"{spec.Name} loses its default {item.Setting} ({item.Value}), which applied because "
                + $"{item.Reason}. To keep it, set it explicitly";

        bool IsLost(string setting) => setting switch
        {
            StopGraceFlag => container.StopGracePeriod is null && after.StopGrace is null,
            StartPeriodFlag =>
                container.Health is { StartPeriod.Ticks: 0, Test: not ["NONE", ..] } && after.StartPeriod is null,
            _ => isClaimLost,
        };
    }

    private static IEnumerable<DefaultDto> Protections(ServiceSpec spec, ResolvedDefaults defaults)
    {
        var image = $"the image is named {DatabaseImages.NameOf(spec.Template.Container.Image)}";
        if (defaults.StopGrace is { } grace)
            yield return Item(StopGraceFlag, DurationSyntax.Format(grace), image);
        if (defaults.StartPeriod is { } period)
        {
            var limit = defaults.HasStartPeriodInUpdates ? "" : ", except in updates";
            yield return Item(StartPeriodFlag, DurationSyntax.Format(period) + limit, image);
        }
        if (ServiceOptions.SingleWriter.IsSet(spec))
            yield break;
        // A wider claim on the only writable mount says everything.
        var isCovered = WritableMounts.Of(spec.Template).Count() == 1
            && defaults.Claims.Any(claim => claim.Target.Length > 0);
        foreach (var claim in defaults.Claims.Where(claim => claim.Target.Length > 0 || !isCovered))
            yield return Item(ServiceOptions.SingleWriter.Flag, ValueOf(claim), ReasonOf(spec, claim, image));
    }

    private static string ValueOf(WriterClaim claim)
    {
        var files = claim.Target.Length == 0 ? "all writable mounts" : claim.Target.TrimEnd('/') + claim.Path;
        return claim.Scope switch
        {
            ClaimScope.Replica => $"{files}, only within a replica",
            ClaimScope.Service => $"{files}, only within the service",
            ClaimScope.All => files,
        };
    }

    private static string ReasonOf(ServiceSpec spec, WriterClaim claim, string image)
    {
        if (claim.CopiedFrom.Length > 0)
            return $"{claim.CopiedFrom} has that claim, and the same image and command";
        return spec.Template.PodContainer(claim.Container) is { } item
            ? $"the image of container {item.Name} is named {DatabaseImages.NameOf(item.Container.Image)}"
            : DatabaseImages.KindOf(spec.Template.Container.Image) == DatabaseKind.None
                ? "its container is configured as a database"
                : image;
    }

    private static IEnumerable<DefaultDto> Others(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        var names = ServiceGroups.OthersOf(state, service).Select(other => other.Spec.Name);
        var members = string.Join(", ", names.Order(StringComparer.Ordinal));
        if (members.Length > 0 && !ServiceOptions.Group.IsSet(spec))
            yield return Item(
                ServiceOptions.Group.Flag, $"a group with {members}", "they have one image and their own data");
        if (ServiceGroups.NeedsMembersDuringLoad(state, service))
            yield return Item("dump restore", "in place", "the members of its group may have to replicate the load");
        if (spec.Update?.Order is null && DefaultOrder.Of(spec) == UpdateOrder.StartFirst
            && !KeptVolumes.Of(state, spec).Any())
            yield return Item("--update-order", "start-first", "the service has a domain and no writable mount");
    }

    private static DefaultDto Item(string setting, string value, string reason) =>
        new() { Setting = setting, Value = value, Reason = reason };
}
