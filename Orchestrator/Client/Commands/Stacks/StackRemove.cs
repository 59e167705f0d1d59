using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackRemove
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static CliCommand Build() => new(
        "stack rm", "Remove stacks with their services, secrets, configs, networks and backup policies; volumes and "
        + "snapshots are kept.", RunAsync)
    {
        Examples = ["swarmnet stack rm shop"],
        Names = StackNames.Kind,
        Flags = [Flag.Switch("--detach", "Do not wait until the last task has stopped", "-d")],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock)
        {
            Timeout = NetworkRemove.RequestTimeout, OnWarning = cli.WarnOnce,
        };
        return await BatchRun.EachAsync(cli, stack => RemoveStackAsync(cli, api, stack, ct));
    }

    private static async Task RemoveStackAsync(Invocation cli, ApiClient api, string stack, CancellationToken ct)
    {
        var items = await ListInRemovalOrderAsync(cli, stack, ct);
        if (items.Count == 0)
            cli.Error.WriteLine($"Nothing found in stack: {stack}");
        if (cli.IsDryRun) // the managers have validated the removal of the services
            throw new DryRunException(await PlanAsync(cli, stack, items, ct));
        var waits = !cli.IsOn("--detach");
        var waitsForServices = waits && items.Any(item => item.Kind == "service");
        var failures = new List<CliException>();
        foreach (var item in items)
        {
            var failure = await TryRemoveAsync(api, item);
            // Services stop in order, which can take longer than the removal of a network waits for their tasks.
            var mayRetry = item.Kind == "network" && waitsForServices && failures.Count == 0;
            if (failure is not null && mayRetry)
            {
                await WaitForTasksAsync(cli, stack, ct);
                failure = await TryRemoveAsync(api, item);
            }
            if (failure is not null)
            {
                failures.Add(failure);
                continue;
            }
            cli.Out.WriteLine($"Removing {item.Kind} {item.Name}");
            await cli.Out.FlushAsync(ct);
            if (item.Warning is { } warning)
                cli.WarnOnce(warning);
        }
        if (failures.Count > 0)
            throw new CliException(
                failures[0].ExitCode,
                failures.Count == items.Count && failures.TrueForAll(failure => failure.Status < 500)
                    ? $"nothing was removed from stack {stack}"
                    : $"failed to remove some resources from stack: {stack}",
                string.Join('\n', failures.Select(failure => failure.Message).Distinct()));
        try
        {
            await cli.Api.RemoveStackRevisionsAsync(stack, ct);
        }
        catch (CliException e) when (e.Status is >= 400 and < 500)
        {
            cli.Error.WriteLine($"Warning: the history of stack {stack} was not updated: {e.Message}");
        }
        if (items.Any(item => StackNames.OriginOf(item.Labels) is not null))
            await NamespaceNetworks.RemoveUnusedAsync(cli, cli.Out, ct);
        if (items.Count > 0 && waits)
            await WaitForTasksAsync(cli, stack, ct);
    }

    private static async Task<DryRunDto> PlanAsync(
        Invocation cli, string stack, IReadOnlyList<StackItem> items, CancellationToken ct)
    {
        var tasks = (await cli.Api.ListTasksAsync([StackNames.Filter(stack)], ct))
            .Where(task => !TaskStateNames.IsTerminal(task.Status.State)).ToLookup(task => task.ServiceId);
        return new()
        {
            Id = string.Join(' ', items.Select(item => item.Id)),
            Warnings = [.. items.Select(item => item.Warning).OfType<string>()],
            Changes =
            [
                .. items.Select(item => new StackChangeDto
                {
                    Kind = item.Kind, Name = item.Name, Action = StackChangeDto.Remove,
                    Summary = item.Kind == StackChangeDto.Service
                        ? $"{DecisionText.Count(tasks[item.Id].Count(), "task")} would stop"
                        : null,
                }),
            ],
        };
    }

    private static async Task<IReadOnlyList<StackItem>> ListInRemovalOrderAsync(
        Invocation cli, string stack, CancellationToken ct)
    {
        var filter = StackNames.FilterJson(stack);
        var services = await cli.Api.ListServicesAsync(filter, withStatus: false, ct);
        await ValidateAsync(cli, stack, services, ct);
        var secrets = await cli.Api.ListFilesAsync(SecretOrConfigClient.Secret, filter, ct);
        var configs = await cli.Api.ListFilesAsync(SecretOrConfigClient.Config, filter, ct);
        var networks = await cli.Api.ListNetworksAsync(filter, ct);
        var names = await cli.Api.ListVisibleServiceNamesAsync(filter, ct);
        var policies = (await cli.Api.TryListBackupPoliciesAsync(ct) ?? []).Where(obj => obj.Stack == stack).ToList();
        return
        [
            .. policies.Select(obj => new StackItem(
                "backup policy", obj.Volume, obj.Volume, null, api => api.RemoveBackupPolicyAsync(obj.Volume, ct),
                obj.RemovalWarning())),
            .. Sorted(services.Select(obj => new StackItem(
                "service", obj.Id, obj.Spec.Name ?? obj.Id, obj.Spec.Labels,
                api => api.RemoveServiceAsync(obj.Id, ct)))),
            .. Sorted(names.Select(obj => new StackItem(
                "service name", obj.Id, obj.Spec.Name!, obj.Spec.Labels,
                api => api.RemoveServiceNameAsync(obj.Id, ct)))),
            .. Sorted(secrets.Select(obj => OfFile(SecretOrConfigClient.Secret, obj))),
            .. Sorted(configs.Select(obj => OfFile(SecretOrConfigClient.Config, obj))),
            .. Sorted(networks.Select(obj => new StackItem(
                "network", obj.Id, obj.Name, obj.Labels, api => api.RemoveNetworkAsync(obj.Id, ct)))),
        ];

        StackItem OfFile(ArgumentKind kind, TaskFileDto file) => new(
            kind.Name, file.Id, file.Spec.Name ?? file.Id, file.Spec.Labels,
            api => api.RemoveFileAsync(kind, file.Id, ct));
    }

    /// <summary>Fails before any removal if the managers must keep one service, as during a restore.</summary>
    private static async Task ValidateAsync(
        Invocation cli, string stack, IReadOnlyList<ServiceDto> services, CancellationToken ct)
    {
        var requests = services.Select(service => new DeploymentRequestDto
        {
            Action = DeploymentRequestDto.RemoveService, Name = service.Id, Optional = true,
        });
        // A caller who may remove no service gets the error of each removal instead.
        var plan = services.Count == 0 ? null : await OptionalCall.TryAsync(
            () => cli.Api.ValidateRemovalsAsync(new() { Requests = [.. requests] }, ct), e => e.Status == 403);
        var errors = services.Zip(plan?.Results ?? []).Where(pair => pair.Second.Error?.Code == ErrorCodes.InUse)
            .Select(pair => $"removing service {pair.First.Spec.Name}: {pair.Second.Error!.Message}").ToList();
        if (errors.Count > 0)
            throw new CliException(
                ExitCode.Conflict, $"{DecisionText.Count(errors.Count, "error")} in stack {stack}, so nothing was sent",
                string.Join('\n', errors));
    }

    private static IOrderedEnumerable<StackItem> Sorted(IEnumerable<StackItem> items) =>
        items.OrderBy(item => item.Name, NaturalOrder.Instance);

    /// <returns>the rejection; null if the object is gone</returns>
    private static async Task<CliException?> TryRemoveAsync(ApiClient api, StackItem item)
    {
        try
        {
            await item.RemoveAsync(api);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            // Removed concurrently.
        }
        catch (CliException e) when (e.Status is not null)
        {
            return e;
        }
        return null;
    }

    /// <summary>Waits for the tasks to stop, except those on down nodes, which cannot report it.</summary>
    private static async Task WaitForTasksAsync(Invocation cli, string stack, CancellationToken ct)
    {
        var printer = ProgressPrinter.For(cli.Context);
        await new Poller(cli.Context.Clock, PollInterval, printer.Note).UntilAsync(async () =>
        {
            var tasks = await cli.Api.ListTasksAsync([StackNames.Filter(stack)], ct);
            if (tasks.Count == 0)
                return true;
            var downNodes = (await cli.Api.ListNodesAsync(null, ct)).Where(node => node.Status.State == "down")
                .Select(node => node.Id).ToHashSet(StringComparer.Ordinal);
            var stopping = tasks.Count(task => !downNodes.Contains(task.NodeId ?? ""));
            if (stopping == 0)
            {
                cli.Error.WriteLine($"Warning: {DecisionText.Count(tasks.Count, "task")} may still be running on "
                    + "unreachable nodes. The nodes stop their tasks when they reconnect.");
                return true;
            }
            printer.Show([$"still stopping: {DecisionText.Count(stopping, "task")}"]);
            return false;
        }, ct);
    }

    /// <param name="Warning">a consequence of the removal</param>
    private sealed record StackItem(
        string Kind, string Id, string Name, IReadOnlyDictionary<string, string>? Labels,
        Func<ApiClient, Task> RemoveAsync, string? Warning = null);
}
