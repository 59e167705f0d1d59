using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Creates or updates one service of a <see cref="StepwiseDeployment"/>.</summary>
internal sealed class ServiceSender(Invocation cli, ServiceChange change)
{
    private const int MaxUpdateAttempts = 5;

    /// <param name="spec">with the ids of its secrets and configs</param>
    /// <param name="isStale">an earlier request has updated the service since it was read</param>
    /// <returns>false if the service already has the spec</returns>
    public async Task<bool> SendAsync(ServiceSpecDto spec, bool isStale, CancellationToken ct)
    {
        if (!change.NeedsApply)
            return false;
        if (change.Current is not { } stored)
        {
            await ServiceUpdateCalls.CreateAsync(cli, spec, change.RegistryAuth, ct, change.MayFinish);
            return true;
        }
        if (isStale)
        {
            stored = await NameSearch.ServiceAsync(cli, stored.Id, ct);
            if (!change.IsForced && !await DiffersAsync(stored, spec, ct))
                return false;
        }
        await UpdateAsync(stored, spec, ct);
        return true;
    }

    /// <summary>Retries version conflicts unless the spec has changed: managers also update the version.</summary>
    private async Task UpdateAsync(ServiceDto stored, ServiceSpecDto spec, CancellationToken ct)
    {
        var current = stored;
        for (var attempt = 1; ; attempt++)
            try
            {
                var response = await cli.Api.DeployServiceAsync(current with { Spec = spec }, change.RegistryAuth, ct);
                cli.Warn(response.Warnings);
                return;
            }
            catch (CliException e) when (e.Code == ErrorCodes.VersionConflict && attempt < MaxUpdateAttempts)
            {
                current = await NameSearch.ServiceAsync(cli, stored.Id, ct);
                if (await DiffersAsync(current, stored.Spec, ct))
                    throw;
            }
    }

    private async Task<bool> DiffersAsync(ServiceDto service, ServiceSpecDto spec, CancellationToken ct) =>
        (await cli.Api.CompareServiceAsync(service with { Spec = spec }, skipsAdmission: true, ct)).Changes.Count > 0;
}
