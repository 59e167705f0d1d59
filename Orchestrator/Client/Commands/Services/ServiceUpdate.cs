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
        OneName = ServiceClient.Kind,
        Flags =
        [
            .. SpecBuilder.UpdateOptions(), .. ConvergenceOptions.Flags().In(FlagSection.Output),
            Flag.Switch("--dry-run", "Show the changes and how many tasks they would replace, without applying them")
                .In(FlagSection.General),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(run);
        var name = run.Arguments[0];
        var service = await NameSearch.ServiceAsync(run, name, ct);
        var rollback = run.IsOn("--rollback");
        if (rollback && run.IsOn("--dry-run"))
            throw CliException.Usage("--dry-run and --rollback are mutually exclusive", null,
                $"See: swarmnet service history {name}");
        string? auth = null;
        if (rollback)
            WarnOfIgnoredFlags(run);
        else
            auth = await ApplyFlagsAsync(run, service.Spec, name, ct);
        if (run.IsOn("--dry-run"))
        {
            SpecChanges.Write(run.Out, await ServiceUpdateCalls.PlanUpdateAsync(run, service, ct));
            return ExitCode.Ok;
        }
        await ServiceUpdateCalls.UpdateAsync(run, service, rollback, auth, ct);
        run.Out.WriteLine(name);
        var exitCode = await ConvergenceOptions.WatchAsync(
            run, service.Id, rollback, ct, scales: run.Count("--replicas") is not null);
        if (exitCode == ExitCode.Ok && !rollback)
            await ServiceUrls.ReportAsync(run, [service.Spec], service.Id, ct);
        return exitCode;
    }

    private static void WarnOfIgnoredFlags(Invocation run)
    {
        foreach (var flag in SpecBuilder.UpdateOptions().Select(option => option.Name))
            if (flag != "--rollback" && run.IsGiven(flag))
                run.Error.WriteLine($"Warning: {flag} has no effect with --rollback");
    }

    /// <summary>Applies the flags to the spec, and resolves its image tags to digests.</summary>
    /// <returns>the registry credentials to store; null keeps the stored ones</returns>
    private static async Task<string?> ApplyFlagsAsync(
        Invocation run, ServiceSpecDto spec, string name, CancellationToken ct)
    {
        var image = spec.Container().Image ?? "";
        var podImages = PodImages.Of(spec);
        var wasAutoscaled = AutoscaledService.PolicyOf(spec) is not null;
        await SpecBuilder.UpdateAsync(run, spec, ct);
        if (wasAutoscaled && run.Has("--replicas") && AutoscaledService.PolicyOf(spec) is not null)
            throw AutoscaledService.CannotScale(name);
        var podContainer = spec.PodContainers().FirstOrDefault(item => item.Name == run.Text(PodFlags.Container));
        string? auth = null;
        if (podContainer is null)
            auth = await ImagePinning.ResolveAsync(run, spec, image, ct);
        else if (run.IsOn(ImageFlags.WithAuth))
            auth = await PodImages.CredentialsAsync(run, spec, podContainer, ct);
        return await PodImages.PinAsync(run, spec, podImages, auth, ct);
    }
}
