using System.Globalization;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceScale
{
    private sealed record Target(string Service, ulong Replicas);

    public static CliCommand Build() =>
        new("service scale", "Set the number of replicas of services, and wait until they converge.", RunAsync)
    {
        Examples = ["swarmnet service scale web=5", "swarmnet service scale web=5 worker=0"],
        Usage = ArgumentSyntax.AtLeast(1, "SERVICE=REPLICAS [SERVICE=REPLICAS...]"),
        Completes = ServiceClient.Kind,
        Flags = ConvergenceOptions.Flags(),
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(cli);
        var targets = cli.Arguments.Select(Parse).ToList();
        var ids = new List<string>();
        foreach (var target in targets)
        {
            var service = await NameSearch.ServiceAsync(cli, target.Service, ct);
            Apply(service, target);
            await ServiceUpdateCalls.UpdateAsync(cli, service, rollback: false, auth: null, ct);
            cli.Out.WriteLine($"{target.Service} scaled to {target.Replicas}");
            ids.Add(service.Id);
        }
        foreach (var id in ids)
        {
            var exitCode = await ConvergenceOptions.WatchAsync(cli, id, isRollback: false, ct, scales: true);
            if (exitCode != ExitCode.Ok)
                return exitCode;
        }
        return ExitCode.Ok;
    }

    private static Target Parse(string text)
    {
        var at = text.LastIndexOf('=');
        var isNumber =
            ulong.TryParse(text[(at + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var replicas);
        return at > 0 && isNumber
            ? new Target(text[..at], replicas)
            : throw CliException.Usage(
                $"\"{text}\" is not SERVICE=REPLICAS", "in \"swarmnet service scale\"",
                "Write it like: swarmnet service scale web=5");
    }

    private static void Apply(ServiceDto service, Target target)
    {
        if (AutoscaledService.PolicyOf(service.Spec) is not null)
            throw AutoscaledService.CannotScale(target.Service);
        if (service.Spec.Mode?.ReplicatedJob is { } job)
            job.TotalCompletions = target.Replicas;
        else if (service.Spec.Mode?.Global is null && service.Spec.Mode?.GlobalJob is null)
            service.Spec.Mode =
                new ServiceModeDto { Replicated = new ReplicatedModeDto { Replicas = target.Replicas } };
        else
            throw new CliException(
                ExitCode.Failed, $"service {target.Service} runs one task on each node, so it cannot be scaled", null,
                "Restrict its nodes instead: swarmnet service update --constraint-add …");
    }
}
