using System.Security.Cryptography;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Certificates;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>Rotates secrets and configs by storing a new version under the same name.</summary>
internal static class FileVersionWrites
{
    /// <param name="next">builds the desired version from the current one</param>
    /// <param name="deferred">names of services to skip, because the caller updates them later</param>
    /// <returns>the resulting current version, which is not new if the content is unchanged</returns>
    public static Task<(FileId Id, bool IsNew)> AddAsync(
        ManagerContext manager, FileKind kind, string name, Func<TaskFile, TaskFile> next, string[] deferred,
        CancellationToken ct) =>
        PutAsync(manager, kind, name, versions => next(versions[0]), deferred, ct);

    /// <param name="number">the version whose data to restore; null for the previous version</param>
    /// <inheritdoc cref="AddAsync"/>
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
        }, deferred: [], ct);

    private static TaskFile Find(FileKind kind, TaskFile[] versions, ulong? number)
    {
        var name = versions[0].Name;
        if (number is not { } requested)
            return versions.ElementAtOrDefault(1)
                ?? throw ApiException.Bad($"{kind.Name} {name} has no previous version");
        return versions.FirstOrDefault(file => file.Number == requested) ?? throw ApiException.Missing(
            $"{kind.Name} {name} has no stored version {requested}: see swarmnet {kind.Name} history {name}");
    }

    /// <param name="wantedOf">builds the desired version from all versions, newest first</param>
    private static async Task<(FileId Id, bool IsNew)> PutAsync(
        ManagerContext manager, FileKind kind, string name, Func<TaskFile[], TaskFile> wantedOf, string[] deferred,
        CancellationToken ct)
    {
        var id = FileId.From(manager.Ids.Next());
        var newest = id;
        await manager.UntilAcceptedAsync(state =>
        {
            TaskFile[] versions = [.. FileVersions.Of(state, kind.Find(state, name))];
            var (present, now) = (versions[0], manager.Time.GetUtcNow());
            var wanted = wantedOf(versions);
            TaskFileValidator.Check(kind, wanted);
            TaskFileWrites.RequireFields(manager, wanted);
            if (HasContentOf(present, wanted))
            {
                newest = present.Id;
                return TaskFileWrites.Relabelled(present, wanted.Labels, now);
            }
            if (wanted.Driver is not null)
                TaskFileWrites.RequireNoBackup(new InUse(state), present);
            if (wanted is Secret secret && DomainSecrets.UsersOf(state, secret).Any()
                && (DomainSecrets.RotationProblem(state, secret) ?? OwnCertificates.RotationProblem(
                    state, secret with { Id = id }, now)) is { } problem)
                throw ApiException.Bad(problem);
            var settings = DnsDomainWrites.Rotate(state, present, wanted with { Id = id }, manager.Caller, now);
            newest = id;
            return FileVersions.Succession(state, present, wanted with { Id = id }, now).Where(change =>
                !deferred.Contains(((change.Value as Service)?.Spec ?? (change.Value as ServiceRevision)?.Spec)?.Name))
                .Concat(settings);
        }, ct);
        return (newest, newest == id);
    }

    /// <summary>Compares in constant time. A plugin's value is unknown, so it always differs.</summary>
    private static bool HasContentOf(TaskFile present, TaskFile wanted) => present.IsTemplate == wanted.IsTemplate
        && present.Driver is null && wanted.Driver is null
        && CryptographicOperations.FixedTimeEquals(present.Data.Span, wanted.Data.Span);
}
