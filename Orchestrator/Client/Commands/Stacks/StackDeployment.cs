using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Sends what is to be changed, in the order and with the words of docker.</summary>
/// <param name="log">gets a line for each request</param>
internal sealed class StackDeployment(Invocation run, StackSteps steps, TextWriter log)
{
    private const int MaxUpdateAttempts = 5;

    private IReadOnlyDictionary<string, string> _secrets = ImmutableDictionary<string, string>.Empty;
    private IReadOnlyDictionary<string, string> _configs = ImmutableDictionary<string, string>.Empty;

    public async Task SendAsync(CancellationToken ct)
    {
        // An older node makes the managers refuse new names, which no preview shows: nothing else has changed by then.
        var newNames = steps.Names.Where(step => step.Before is null).ToList();
        if (newNames.Count > 0)
        {
            await CreateNetworksAsync(ct);
            await SendNamesAsync(newNames, ct);
        }
        foreach (var service in steps.Removed)
        {
            log.WriteLine($"Removing service {service.Spec.Name}");
            await GuardAsync(service.Spec.Name!, () => run.Api.RemoveServiceAsync(service.Id, ct));
        }
        foreach (var name in steps.RemovedNames)
        {
            log.WriteLine($"Removing service name {name.Spec.Name}");
            await GuardAsync(name.Spec.Name!, () => run.Api.RemoveServiceNameAsync(name.Id, ct));
        }
        if (newNames.Count == 0)
            await CreateNetworksAsync(ct);
        _secrets = await SendFilesAsync(TaskFileClient.Secret, steps.Secrets, ct);
        _configs = await SendFilesAsync(TaskFileClient.Config, steps.Configs, ct);
        await BindFolders.CreateAsync(run, await StackPaths.BindAsync(run, steps, ct), ct);
        // Tasks resolve these names as soon as they start.
        await SendNamesAsync(steps.Names.Where(step => step is { Before: not null, IsChange: true }), ct);
        await SendServicesAsync(ct);
        await RemoveFilesAsync(ct);
    }

    public async Task RemoveFilesAsync(CancellationToken ct)
    {
        await RemoveFilesAsync(TaskFileClient.Secret, steps.RemovedSecrets, ct);
        await RemoveFilesAsync(TaskFileClient.Config, steps.RemovedConfigs, ct);
    }

    private async Task CreateNetworksAsync(CancellationToken ct)
    {
        foreach (var network in steps.Networks)
        {
            log.WriteLine($"Creating network {network.Name}");
            await GuardAsync(network.Name!, () => CreateAsync(network, ct));
        }
    }

    private async Task SendNamesAsync(IEnumerable<ServiceNameStep> names, CancellationToken ct)
    {
        foreach (var (wanted, before) in names)
        {
            log.WriteLine($"{(before is null ? "Creating" : "Updating")} service name {wanted.Name}");
            await GuardAsync(wanted.Name!, () => before is null
                ? run.Api.CreateServiceNameAsync(wanted, ct)
                : run.Api.UpdateServiceNameAsync(before, wanted, ct));
        }
    }

    private async Task RemoveFilesAsync(ArgumentKind kind, ImmutableArray<TaskFileDto> files, CancellationToken ct)
    {
        foreach (var file in files)
        {
            log.WriteLine($"Removing {kind.Word} {file.Spec.Name}");
            try
            {
                await GuardAsync(file.Spec.Name!, () => run.Api.RemoveFileAsync(kind, file.Id, ct));
            }
            catch (CliException e) when (e.Code == ErrorCodes.InUse && !steps.Services.IsEmpty)
            {
                // An update falls back to the previous spec if it fails.
                run.Error.WriteLine(
                    $"Warning: kept {kind.Word} {e.Message}. Run the command again later to remove it.");
            }
        }
    }

    public static async Task GuardAsync(string name, Func<Task> send)
    {
        try
        {
            await send();
        }
        catch (CliException e) when (e.Status is not null)
        {
            throw new CliException(e.ExitCode, $"{name}: {e.Message}", e.Where, e.Fix ?? "Earlier changes remain "
                + "applied. Fix the cause and run the command again to continue the deployment.")
            {
                Status = e.Status,
                Code = e.Code,
            };
        }
    }

    private async Task CreateAsync(NetworkCreateDto network, CancellationToken ct)
    {
        try
        {
            var answer = await run.Api.CreateNetworkAsync(network, ct);
            if (answer.Warning.Length > 0)
                run.Error.WriteLine($"Warning: {answer.Warning}");
        }
        catch (CliException e) when (e.Status == 409 && CommonNetworks.IsMarked(network.Labels))
        {
            // A concurrent deployment has created it.
        }
    }

    /// <returns>the ids by name</returns>
    private async Task<IReadOnlyDictionary<string, string>> SendFilesAsync(
        ArgumentKind kind, ImmutableArray<FileStep> files, CancellationToken ct)
    {
        var ids = new Dictionary<string, string>(FileIds.Before(files), StringComparer.Ordinal);
        foreach (var file in files.Where(file => file.Kind != FileStepKind.None))
        {
            log.WriteLine($"{(file.Kind == FileStepKind.Create ? "Creating" : "Updating")} {kind.Word} {file.Name}");
            await GuardAsync(file.Name, async () => ids[file.Name] = await SendFileAsync(kind, file, ct));
        }
        return ids;
    }

    private async Task<string> SendFileAsync(ArgumentKind kind, FileStep file, CancellationToken ct)
    {
        var wanted = file.Wanted!;
        // A new version keeps what is not sent: also that its data is a template.
        if (file.Kind == FileStepKind.Replace)
            wanted = wanted with { Templating = wanted.Templating ?? new DriverDto { Name = "" } };
        if (file.Kind == FileStepKind.Label)
        {
            await run.Api.UpdateFileAsync(kind, file.Before!, wanted, ct);
            return file.Before!.Id;
        }
        var created = file.Kind == FileStepKind.Create
            ? await run.Api.CreateFileAsync(kind, wanted, ct)
            : await run.Api.CreateFileVersionAsync(kind, file.Before!.Id, wanted, ct);
        return created.Id;
    }

    /// <summary>
    /// A service may need a port that another one of the stack is about to give up: who is refused for that comes once
    /// more, behind the others.
    /// </summary>
    private async Task SendServicesAsync(CancellationToken ct)
    {
        ServiceStep[] waiting = [.. steps.Services.Where(step => step.IsSent)];
        while (waiting.Length > 0)
        {
            var refused = new List<ServiceStep>();
            CliException? reason = null;
            foreach (var step in waiting)
                try
                {
                    if (refused.Exists(job => AwaitsCompletion(step, job)))
                        refused.Add(step); // sent now, it would take the job's previous run for the new one
                    else
                        await GuardAsync(step.Name, () => SendServiceAsync(step, ct));
                }
                catch (CliException e) when (e.ExitCode == ExitCode.Conflict)
                {
                    refused.Add(step);
                    reason ??= e;
                }
            if (refused.Count == waiting.Length)
                throw reason!;
            waiting = [.. refused];
        }
    }

    private static bool AwaitsCompletion(ServiceStep step, ServiceStep job) =>
        (step.Wanted.Labels?.GetValueOrDefault(ServiceOptions.DependsOn.Label) ?? "")
            .Split(',', StringSplitOptions.TrimEntries).Contains($"{job.Name}:completed");

    private async Task SendServiceAsync(ServiceStep step, CancellationToken ct)
    {
        var spec = FileIds.Fill(step.Wanted, _secrets, _configs);
        if (step.Before is null)
        {
            await ServiceUpdateCalls.CreateAsync(run, spec, step.RegistryAuth, ct);
            log.WriteLine($"Creating service {step.Name}");
            return;
        }
        ServiceDto? service = step.Before with { Spec = spec };
        if (HasReplacedFiles(spec))
            service = await FollowedAsync(service, ct);
        if (service is null)
            return;
        await UpdateAsync(step, service, ct);
        log.WriteLine($"Updating service {step.Name} (id: {service.Id})");
    }

    /// <summary>The managers change a service too, as when a job's run ends. Only a changed spec is a conflict.
    /// </summary>
    private async Task UpdateAsync(ServiceStep step, ServiceDto service, CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
            try
            {
                await ServiceUpdateCalls.UpdateAsync(run, service, rollback: false, step.RegistryAuth, ct);
                return;
            }
            catch (CliException e) when (e.Code == ErrorCodes.VersionConflict && attempt < MaxUpdateAttempts)
            {
                var current = await NameSearch.ServiceAsync(run, service.Id, ct);
                var difference = await run.Api.CompareServiceAsync(
                    current with { Spec = step.Before!.Spec }, skipsAdmission: true, ct);
                if (difference.Changes.Count > 0)
                    throw;
                service = current with { Spec = service.Spec };
            }
    }

    private bool HasReplacedFiles(ServiceSpecDto spec)
    {
        var names = spec.SecretNames().Concat(spec.ConfigNames()).ToHashSet(StringComparer.Ordinal);
        return steps.Secrets.Concat(steps.Configs)
            .Any(file => file.Kind == FileStepKind.Replace && names.Contains(file.Name));
    }

    /// <summary>Services follow their secrets and configs by themselves, so it has changed since it was read.</summary>
    /// <returns>null when there is nothing left to change</returns>
    private async Task<ServiceDto?> FollowedAsync(ServiceDto wanted, CancellationToken ct)
    {
        var now = await NameSearch.ServiceAsync(run, wanted.Id, ct);
        var service = now with { Spec = wanted.Spec };
        var difference = await run.Api.CompareServiceAsync(service, skipsAdmission: true, ct);
        return difference.Changes.Count > 0 ? service : null;
    }
}
