using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Creates or updates one service of a <see cref="StepwiseDeployment"/>.</summary>
internal sealed class ServiceSender(Invocation run, ServiceStep step)
{
    private const int MaxUpdateAttempts = 5;

    /// <param name="spec">with the ids of its secrets and configs</param>
    /// <param name="isStale">an earlier request has updated the service since it was read</param>
    /// <returns>false if the service already has the spec</returns>
    public async Task<bool> SendAsync(ServiceSpecDto spec, bool isStale, CancellationToken ct)
    {
        if (!step.IsSent)
            return false;
        if (step.Before is not { } stored)
        {
            await ServiceUpdateCalls.CreateAsync(run, spec, step.RegistryAuth, ct);
            return true;
        }
        if (isStale)
        {
            stored = await NameSearch.ServiceAsync(run, stored.Id, ct);
            if (!step.IsForced && !await DiffersAsync(stored, spec, ct))
                return false;
        }
        await UpdateAsync(stored, spec, ct);
        return true;
    }

    /// <summary>Retries version conflicts unless the spec has changed: managers also update the version.</summary>
    private async Task UpdateAsync(ServiceDto stored, ServiceSpecDto spec, CancellationToken ct)
    {
        await run.Api.RequirePodsAsync(spec, ct);
        var current = stored;
        for (var attempt = 1; ; attempt++)
            try
            {
                var response = await run.Api.DeployServiceAsync(current with { Spec = spec }, step.RegistryAuth, ct);
                ServiceUpdateCalls.Warn(run, response.Warnings);
                return;
            }
            catch (CliException e) when (e.Code == ErrorCodes.VersionConflict && attempt < MaxUpdateAttempts)
            {
                current = await NameSearch.ServiceAsync(run, stored.Id, ct);
                if (await DiffersAsync(current, stored.Spec, ct))
                    throw;
            }
    }

    private async Task<bool> DiffersAsync(ServiceDto service, ServiceSpecDto spec, CancellationToken ct) =>
        (await run.Api.CompareServiceAsync(service with { Spec = spec }, skipsAdmission: true, ct)).Changes.Count > 0;
}
