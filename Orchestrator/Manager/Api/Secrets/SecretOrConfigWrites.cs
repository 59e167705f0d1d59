using System.Security.Cryptography;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>Creates, relabels and removes secrets and configs ("files"). A rotation adds a version of one.</summary>
internal static class SecretOrConfigWrites
{
    public static async Task<FileId> CreateAsync(
        ManagerContext manager, FileKind kind, TaskFileSpecDto sent, CancellationToken ct)
    {
        var file = SecretOrConfigMapper.FromDto(kind, FileId.From(manager.Ids.Next()), sent);
        TextChecks.RequireEffective(IneffectiveLabels.OfFile(kind.Name, file.Labels));
        await CreateAsync(manager, kind, file, ct);
        return file.Id;
    }

    public static Task CreateAsync(ManagerContext manager, FileKind kind, SecretOrConfig file, CancellationToken ct)
    {
        SecretOrConfigValidator.Check(kind, file);
        SecretOrConfigValidator.CheckDriver(manager, file);
        var created = file with { Meta = ObjectMeta.New(manager.Time.GetUtcNow()), Namespace = manager.Namespace };
        return manager.CommitAsync(state => FileVersions.Of(state, created).Any()
            ? throw ApiException.Conflict($"{kind.Name} {file.Name} already exists")
            : [Change.Create(created)], ct);
    }

    /// <summary>Redeploying a stack resends every file, so an unchanged file keeps its version.</summary>
    /// <param name="name">an id, name or id prefix</param>
    /// <param name="version">as the caller last saw it</param>
    /// <param name="sent">any data in it must be the stored data</param>
    public static Task UpdateAsync(
        ManagerContext manager, FileKind kind, string name, ulong version, TaskFileSpecDto sent, CancellationToken ct)
    {
        var desired = SecretOrConfigMapper.FromDto(kind, FileId.From(name), sent);
        var hasData = !desired.Data.IsEmpty || (sent.Data is not null && FileLabels.AllowsEmpty(desired.Labels));
        return manager.CommitAsync(state =>
        {
            var file = kind.Find(state, name);
            if (!IsSame(file, desired, hasData))
                throw ApiException.Bad("only updates to Labels are allowed", ErrorCodes.ImmutableField);
            if (file.Meta.Version != version)
                throw ApiException.OutOfSequence();
            TextChecks.Labels("Labels", desired.Labels, file.Labels);
            TextChecks.RequireEffective(IneffectiveLabels.OfFile(kind.Name, desired.Labels, file.Labels));
            return Relabelled(file, desired.Labels, manager.Time.GetUtcNow());
        }, ct);
    }

    public static IEnumerable<Change> Relabelled(
        SecretOrConfig file, ImmutableSortedDictionary<string, string> labels, DateTimeOffset now) =>
        labels.SequenceEqual(file.Labels)
            ? []
            : [Change.Update(file with { Labels = labels, Meta = file.Meta.Touched(now) })];

    /// <summary>Removes the file and all its earlier versions.</summary>
    /// <param name="retains">keeps copies of the versions that a stack rollback may need</param>
    public static Task RemoveAsync(
        ManagerContext manager, FileKind kind, string name, bool retains, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            var file = kind.Find(state, name);
            SecretOrConfig[] all = [.. FileVersions.Of(state, file)];
            var inUse = new InUse(state);
            RequireNoBackup(inUse, all[0]);
            if (all.SelectMany(inUse.DnsDomainsOf).FirstOrDefault() is { } domain)
                throw ApiException.Bad($"secret '{file.Name}' is in use for DNS-01: first run 'swarmnet certificate "
                    + $"settings --acme-dns-rm {domain.Name}'", ErrorCodes.InUse);
            string[] users =
            [
                .. all.SelectMany(inUse.ServicesOf).Select(service => service.Spec.Name).Distinct()
                    .Order(StringComparer.Ordinal),
            ];
            if (users.Length == 0)
                return all.Select(Change.Delete).Concat(retains
                    ? StackRetention.Retain(state, all, manager.Time.GetUtcNow())
                    : StackRetention.DeleteRetained(state, file));
            // False if only the earlier spec of a service refers to it, during a rolling update.
            var isCurrent = all.Any(one => inUse.ServicesOf(one).Any(user => SpecReferences.Include(user.Spec, one)));
            throw new ApiException(400, $"{kind.Name} '{file.Name}' is in use by the following "
                + $"service{(users.Length == 1 ? "" : "s")}: {string.Join(", ", users)}"
                + (isCurrent ? "" : " (until the update has completed)"), ErrorCodes.InUse)
            {
                ConflictsWith = isCurrent ? users : null,
            };
        }, ct);

    public static void RequireNoBackup(InUse inUse, SecretOrConfig file)
    {
        if (inUse.BackupPolicyOf(file) is { } policy)
            throw InUseError("the backup policy", policy.Volume);
        if (inUse.BackupRunOf(file) is { } run)
            throw InUseError(run.IsRestore ? "a restore" : "a backup", run.Volume);

        ApiException InUseError(string user, string volume) => ApiException.Bad(
            $"secret '{file.Name}' is in use by {user} of {BackupCatalog.Describe("", volume)}", ErrorCodes.InUse);
    }

    /// <summary>Ignores omitted fields. Compares the data in constant time.</summary>
    private static bool IsSame(SecretOrConfig file, SecretOrConfig desired, bool hasData) => file.Name == desired.Name
        && (!hasData || CryptographicOperations.FixedTimeEquals(desired.Data.Span, file.Data.Span))
        && (desired.Driver is null || (file.Driver is not null && Canonical.Same(desired.Driver, file.Driver)))
        && (!desired.IsTemplate || file.IsTemplate);
}
