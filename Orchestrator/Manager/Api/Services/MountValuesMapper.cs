using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Describes the four values of each mount, with their reasons. Pure.</summary>
internal static class MountValuesMapper
{
    public static IEnumerable<DefaultDto> Of(StateSnapshot state, Service service)
    {
        var (spec, claims) = (service.Spec, WriterClaims.Of(state, service));
        var kept = KeptVolumes.Of(state, spec).Select(copy => copy.Owner!).ToList();
        foreach (var mount in spec.Template.AllMounts().DistinctBy(mount => (mount.Source, mount.Target)))
            if (!kept.Exists(owner => owner.Path == MountSources.Normalize(mount.Target)))
                yield return OfMount(state, service, mount, claims);
        foreach (var container in spec.Template.AllContainers())
            foreach (var upload in container.Secrets.Where(one => one.IsUpload() && container.VolumeFor(one) is null))
                yield return Item(upload.UploadTarget(), [("backing", "upload", "a read-only project path")]);
        var reported = state.ActiveTasksOf(service.Id).Where(task => task.Revision == service.TemplateRevision)
            .SelectMany(task => task.Status.Volumes).Select(volume => volume.OwnerIn(spec.Name, slot: 0))
            .Where(owner => KeptVolumes.ContainerOf(spec.Template, owner) is { } container
                && ImageVolumes.MountAt(container, owner.Path) is null);
        foreach (var owner in kept.Concat(reported).DistinctBy(owner => (owner.Container, owner.Path)))
            yield return OfImage(state, service, owner.Container, owner.Path, kept.Contains(owner));
    }

    /// <summary>For a preview, which has no task yet.</summary>
    /// <param name="declared">the <c>VOLUME</c> paths of the service's image</param>
    public static IEnumerable<DefaultDto> OfImage(StateSnapshot state, Service service, IEnumerable<string> declared) =>
        from path in declared.Select(MountSources.Normalize)
        where ImageVolumes.MountAt(service.Spec.Template.Container, path) is null
        select OfImage(state, service, container: "", path, isKept: false);

    private static DefaultDto OfImage(StateSnapshot state, Service service, string container, string path, bool isKept)
    {
        const string Default = "a VOLUME of the image";
        var values = EffectiveValues.OfUnnamed(state, service, container, path);
        if (values.Backing == Backing.None && isKept)
            values = values.With(Backing.Managed, MountRow.Database);
        return Item(values, ("one", Default), Default);
    }

    private static DefaultDto OfMount(
        StateSnapshot state, Service service, Mount mount, ImmutableArray<WriterClaim> claims)
    {
        var (spec, values) = (service.Spec, EffectiveValues.Of(state, service, mount));
        var claim = claims.FirstOrDefault(one => SingleWriter.MountsOf(spec.Template, one).Contains(mount));
        var kind = values.Backing switch
        {
            Backing.Managed when mount.Volume?.Labels.ContainsKey(UploadNames.PathLabel) == true => "a project path",
            Backing.Managed => "a named volume",
            Backing.None => mount.Type == MountType.Tmpfs ? "a tmpfs" : "a volume of one task",
            Backing.Remote => "shared storage",
            _ => "a host path",
        };
        if (values is { Backing: Backing.Managed, Scope: MountScope.Shared, Source.Length: > 0 }
            && AutoscaleOptions.MaxConcurrency(spec) > 1 && !ReplicaSharing.IsShared(state, service, mount))
            values = values.With(MountScope.Node, MountRow.Database);
        if (values.Backing == Backing.Remote && !state.DataOf(service).ServersFailOver
            && !ServiceOptions.Exclusive.Of(spec) && claims.Any(one => one.Target.Length > 0
                && one.Server is not (DatabaseKind.None or DatabaseKind.Redis)) && claim is not null)
            values = values.With(FailoverPolicy.Never, MountRow.Database);
        var isStated = ServiceOptions.SingleWriter.IsSet(spec);
        var writers = claim is null
            ? ("many", ReasonOf(isStated ? MountRow.Stated : MountRow.Default, kind))
            : ("one", ReasonOf(isStated ? MountRow.Stated : MountRow.Database, kind));
        return Item(values, writers, kind);
    }

    /// <param name="kind">the reason for the values that no other row supplies</param>
    private static DefaultDto Item(MountValues values, (string Value, string Reason) writers, string kind)
    {
        var backing = ("backing", Wire.Name(values.Backing), ReasonOf(values.BackingRow, kind));
        if (values.Backing == Backing.None)
            return Item(values.Target, [backing]);
        var onLoss = values.OnLoss == FailoverPolicy.Never ? "wait" : "continue";
        return Item(
            values.Target,
            [
                backing, ("scope", Wire.Name(values.Scope), ReasonOf(values.ScopeRow, kind)),
                ("writers", writers.Value, writers.Reason), ("on-loss", onLoss, ReasonOf(values.LossRow, kind)),
            ]);
    }

    private static DefaultDto Item(string target, (string Key, string Value, string Reason)[] values)
    {
        var reasons = values.GroupBy(value => value.Reason, value => value.Key).ToList();
        return new()
        {
            Setting = $"mount {target}",
            Value = string.Join(' ', values.Select(value => $"{value.Key}={value.Value}")),
            Reason = reasons is [var only]
                ? only.Key
                : string.Join("; ", reasons.Select(keys => $"{string.Join(", ", keys)}: {keys.Key}")),
        };
    }

    private static string ReasonOf(MountRow row, string kind) => row switch
    {
        MountRow.Default => kind,
        MountRow.Stated => "stated",
        MountRow.Database => "a database",
        MountRow.Redis => "Redis without a mount",
        MountRow.SeveralNodes => "the service spreads over nodes",
        MountRow.LogsOrCache => "logs or a cache of several replicas",
        MountRow.ReadOnly => "tasks only read it",
        MountRow.Configuration => "configuration that every node has",
        MountRow.SystemPath => "a system path",
        MountRow.Temporary => "a temporary path",
        MountRow.SharedStorage => "shared storage",
        MountRow.SeparateCopies => "several nodes have content",
        MountRow.Template => "the template in its source",
        MountRow.Swarm => "Swarm mode's semantics",
        MountRow.Kubernetes => "a Kubernetes workload",
        MountRow.Job => "a job",
        MountRow.Earlier => "as before the upgrade",
        MountRow.Cluster => "the cluster's volume failover",
        MountRow.Bound => "the path is bound to a node",
    };
}
