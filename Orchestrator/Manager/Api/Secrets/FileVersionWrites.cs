using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Certificates;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>Rotates secrets and configs ("files") by storing a new version under the same name.</summary>
internal static class FileVersionWrites
{
    /// <param name="deferred">the services to skip</param>
    public static Task<(FileId Id, bool IsNew)> AddAsync(
        ManagerContext manager, FileKind kind, string name, TaskFileSpecDto sent, string[] deferred,
        CancellationToken ct, RotationSource source = RotationSource.Command) => AddAsync(manager, kind, name, old =>
        {
            var next = SecretOrConfigMapper.ToNextVersion(kind, old, sent);
            TextChecks.RequireEffective(IneffectiveLabels.OfFile(kind.Name, next.Labels, old.Labels));
            return next;
        }, deferred, ct, source);

    /// <param name="next">builds the desired version from the current one</param>
    /// <param name="deferred">names of services to skip, because the caller updates them later</param>
    /// <returns>the resulting current version, which is not new if the content is unchanged</returns>
    public static Task<(FileId Id, bool IsNew)> AddAsync(
        ManagerContext manager, FileKind kind, string name, Func<SecretOrConfig, SecretOrConfig> next,
        string[] deferred, CancellationToken ct, RotationSource source = RotationSource.Command) =>
        PutAsync(manager, kind, name, versions => next(versions[0]), deferred, source, ct);

    /// <param name="number">the version whose data to restore; null for the previous version</param>
    /// <returns>the resulting current version, which is not new if the content is unchanged</returns>
    public static Task<(FileId Id, bool IsNew)> RollBackAsync(
        ManagerContext manager, FileKind kind, string name, ulong? number, CancellationToken ct) =>
        PutAsync(manager, kind, name, versions =>
        {
            var before = Find(kind, versions, number);
            var labels = versions[0].Labels;
            return versions[0] with
            {
                Data = before.Data,
                IsTemplate = before.IsTemplate,
                Driver = before.Driver,
                Labels = before is { Data.IsEmpty: true, Driver: null }
                    ? labels.SetItem(FileLabels.AllowEmpty, "true")
                    : labels,
            };
        }, deferred: [], RotationSource.Command, ct);

    private static SecretOrConfig Find(FileKind kind, SecretOrConfig[] versions, ulong? number)
    {
        var name = versions[0].Name;
        if (number is not { } requested)
            return versions.ElementAtOrDefault(1)
                ?? throw ApiException.Bad($"{kind.Name} {name} has no previous version");
        return versions.FirstOrDefault(file => file.Number == requested) ?? throw ApiException.Missing(
            $"{kind.Name} {name} has no stored version {requested}: see swarmnet {kind.Name} history {name}");
    }

    /// <param name="build">builds the desired version from all versions, newest first</param>
    private static async Task<(FileId Id, bool IsNew)> PutAsync(
        ManagerContext manager, FileKind kind, string name, Func<SecretOrConfig[], SecretOrConfig> build,
        string[] deferred, RotationSource source, CancellationToken ct)
    {
        var id = FileId.From(manager.Ids.Next());
        var newest = id;
        await OneShotWrites.CommitAsync(
            manager, target => target.CommitAsync(Decide, ct), _ => new(ReleaseKind.Rotation), ct);
        return (newest, newest == id);

        IEnumerable<Change> Decide(StateSnapshot state)
        {
            SecretOrConfig[] versions = [.. FileVersions.Of(state, kind.Find(state, name))];
            var (current, now) = (versions[0], manager.Time.GetUtcNow());
            var desired = ManualRotations.Next(current, build(versions), source);
            SecretOrConfigValidator.Check(kind, desired);
            SecretOrConfigValidator.CheckDriver(manager, desired);
            // A plugin's value is unknown, so for a command it always differs.
            if (ManualRotations.HaveSameContent(current, desired)
                && (desired.Driver is null || source == RotationSource.Deployment))
            {
                newest = current.Id;
                return desired.DeployedDigest == current.DeployedDigest
                    ? SecretOrConfigWrites.Relabelled(current, desired.Labels, now)
                    : [Change.Update(desired with { Meta = current.Meta.Touched(now) })];
            }
            if (desired.Driver is not null) // a secret that a backup or restore uses cannot come from a plugin
                SecretOrConfigWrites.RequireNoBackup(new InUse(state), current);
            if (desired is Secret secret && GatewayProblem(state, secret, id, now) is { } problem)
                throw ApiException.Bad(problem);
            // ACME zones that use the secret as their DNS-01 credentials switch to the new version.
            var acmeChanges = DnsDomainWrites.Rotate(state, current, desired with { Id = id }, manager.Caller, now);
            newest = id;
            return FileVersions.RotationChanges(state, current, desired with { Id = id }, now)
                .Where(change => !deferred.Contains(ServiceNameOf(change))).Concat(acmeChanges);
        }
    }

    private static string? GatewayProblem(StateSnapshot state, Secret secret, FileId id, DateTimeOffset now)
    {
        if (!DomainSecrets.UsersOf(state, secret).Any())
            return null;
        return DomainSecrets.RotationProblem(state, secret)
            ?? UserCertificates.RotationProblem(state, secret with { Id = id }, now);
    }

    private static string? ServiceNameOf(Change change) =>
        ((change.Value as Service)?.Spec ?? (change.Value as ServiceRevision)?.Spec)?.Name;
}
