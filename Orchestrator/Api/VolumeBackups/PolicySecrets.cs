using Orchestrator.Api.Contracts;
using Orchestrator.Model;
using Orchestrator.Orchestration.Backups;
using Orchestrator.Store;

namespace Orchestrator.Api.VolumeBackups;

internal static class PolicySecrets
{
    /// <exception cref="ApiException">a policy names the secret</exception>
    public static void RequireUnused(StateSnapshot state, TaskFile file)
    {
        if (file is Secret && state.All(StoredKinds.BackupPolicies).Values.FirstOrDefault(
            policy => policy.Namespace == file.Namespace && policy.Settings.Repository.Secrets()
                .Contains(file.Name, StringComparer.OrdinalIgnoreCase)) is { } user)
            throw ApiException.Bad(
                $"secret '{file.Name}' is in use by the backup policy of {BackupCatalog.Describe("", user.Volume)}",
                ErrorCodes.InUse);
    }
}
