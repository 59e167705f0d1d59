using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceUpdate
{
    public static CliCommand Build() =>
        new("service update", "Update a service, and wait until the update has finished.", RunAsync)
    {
        Examples =
        [
            "swarmnet service update --image nginx:1.29 web",
            "swarmnet service update --dry-run --image nginx:1.29 web",
            "swarmnet service update --env-add DEBUG=1 --env-rm VERBOSE --limit-memory 256m web",
            "swarmnet service update --container log --image busybox:1.37 web",
        ],
        NameArgument = ServiceClient.Kind,
        Flags =
        [
            .. SpecBuilder.UpdateOptions(), .. ConvergenceOptions.Flags().In(FlagSection.Output),
            Flag.Switch("--dry-run", "Show the changes and how many tasks they would replace, without applying them")
                .In(FlagSection.General),
            SpecChanges.ShowValuesFlag.In(FlagSection.General),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(cli);
        SpecChanges.RequireDryRunForValues(cli);
        var name = cli.Arguments[0];
        var service = await NameSearch.ServiceAsync(cli, name, ct);
        var rollback = cli.IsOn("--rollback");
        if (rollback && cli.IsOn("--dry-run"))
            throw CliException.Usage("--dry-run and --rollback are mutually exclusive", null,
                $"See: swarmnet service history {name}");
        string? auth = null;
        if (rollback)
            WarnOfIgnoredFlags(cli);
        else
            auth = await ApplyFlagsAsync(cli, service.Spec, name, ct);
        if (cli.IsOn("--dry-run"))
        {
            SpecChanges.Write(cli.Out, await ServiceUpdateCalls.PlanUpdateAsync(cli, service, ct));
            return ExitCode.Ok;
        }
        await ServiceUpdateCalls.UpdateAsync(cli, service, rollback, auth, ct);
        cli.Out.WriteLine(name);
        var exitCode = await ConvergenceOptions.WatchAsync(
            cli, service.Id, rollback, ct, scales: cli.Count("--replicas") is not null);
        if (exitCode != ExitCode.Ok)
            return exitCode;
        await AccessRuleWait.ForServiceAsync(cli, service.Id, ct);
        if (!rollback)
            await ServiceUrls.ReportAsync(cli, [service.Spec], service.Id, ct);
        return exitCode;
    }

    private static void WarnOfIgnoredFlags(Invocation cli)
    {
        foreach (var flag in SpecBuilder.UpdateOptions().Select(option => option.Name))
            if (flag != "--rollback" && cli.IsGiven(flag))
                cli.Error.WriteLine($"Warning: {flag} has no effect with --rollback");
    }

    /// <summary>Applies the flags to the spec, and resolves its image tags to digests.</summary>
    /// <returns>the registry credentials to store; null keeps the stored ones</returns>
    private static async Task<string?> ApplyFlagsAsync(
        Invocation cli, ServiceSpecDto spec, string name, CancellationToken ct)
    {
        var image = spec.Container().Image ?? "";
        var podImages = PodImages.Of(spec);
        var wasAutoscaled = AutoscaledService.PolicyOf(spec) is not null;
        await SpecBuilder.UpdateAsync(cli, spec, ct);
        if (wasAutoscaled && cli.Has("--replicas") && AutoscaledService.PolicyOf(spec) is not null)
            throw AutoscaledService.CannotScale(name);
        var podContainer = spec.PodContainers().FirstOrDefault(item => item.Name == cli.Text(PodFlags.Container));
        string? auth = null;
        if (podContainer is null)
            auth = await ImagePinning.ResolveAsync(cli, spec, image, ct);
        else if (cli.IsOn(ImageFlags.WithAuth))
            auth = await PodImages.CredentialsAsync(cli, spec, podContainer, ct);
        return await PodImages.PinAsync(cli, spec, podImages, auth, ct);
    }
}
