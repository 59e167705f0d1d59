namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Changes to the services that were created with flags: <c>tool</c> is replicated, <c>edge</c> global.</summary>
internal static class ServiceOperations
{
    public static readonly ImmutableArray<Operation> All =
    [
        new("update", Subject.Services, 4, UpdateAsync),
        new("update-typo", Subject.Services, 4, MistypeAsync),
        new("canary", Subject.Services, 2, CanaryAsync),
        new("revoke", Subject.Services, 2, RevokeAsync),
        new("scale", Subject.Services, 2, ScaleAsync),
    ];

    private static string SiteOf(string service) => service == "tool" ? Visitors.Tool : Visitors.Edge;

    /// <summary>Also undoes every mistake of <see cref="MistypeAsync"/>.</summary>
    private static async Task ResetAsync(Step step, string service)
    {
        var version = step.World.NextNumber();
        await step.Hosts.EnsureAsync($"swarmnet service update -q --timeout 100s --env-add VERSION={version} "
            + $"--image {Project.Image} --args 'app web' --update-canary 0 $(swarmnet service inspect {service} "
            + $"--format '{{{{json .Spec}}}}' | grep -o 'node.labels.tol==yes' | sed 's/^/--constraint-rm /') {service}");
        step.World.Versions[SiteOf(service)] = version;
    }

    private static async Task UpdateAsync(Step step)
    {
        var (service, version) = (step.Pick("tool", "edge"), step.World.NextNumber());
        var site = SiteOf(service);
        var isKnown = step.World.Versions.TryRemove(site, out var previous);
        var flags = step.Pick(
            "", "--update-parallelism 2", "--update-delay 1s", "--limit-memory 64m", "--stop-grace-period 3s",
            $"--label-add release={version}", "--domain-compress", "--restart-max-attempts 2", "--init");
        var command = $"swarmnet service update -q --timeout 100s --env-add VERSION={version} {flags} {service}";
        var rollsBack = isKnown && !step.IsDisturbed && step.OneIn(3);
        if (!await (rollsBack ? step.RunAsync(command) : step.RunCarelesslyAsync(command)))
        {
            step.AfterRound(() => ResetAsync(step, service));
            return;
        }
        await step.ExpectVersionAsync(site, version);
        if (rollsBack && await step.RunAsync($"swarmnet service rollback -q --timeout 100s {service}"))
            await step.ExpectVersionAsync(site, previous);
    }

    /// <summary>The old tasks must keep serving.</summary>
    private static async Task MistypeAsync(Step step)
    {
        var (service, version) = (step.Pick("tool", "edge"), step.World.NextNumber());
        var mistake = step.Pick("--image shop/ap:1", "--args 'ap web'", "--constraint-add node.labels.tol==yes");
        step.World.Versions.TryRemove(SiteOf(service), out _);
        if (await step.TryAsync($"swarmnet service update -q --timeout 15s --env-add VERSION={version} {mistake} {service}"))
            step.Report(Property.ExitCode, "exit code 0 for a version that does not work", $"{mistake} {service}");
        var asksDoctor = step.OneIn(3);
        step.AfterRound(async () =>
        {
            if (asksDoctor)
                await Doctor.RepairAsync(step.World, service, async () =>
                    (await step.World.Visitors.GetFromAllAsync(SiteOf(service))).All(page => page.Status == 200));
            await ResetAsync(step, service);
        });
    }

    private static async Task CanaryAsync(Step step)
    {
        var version = step.World.NextNumber();
        var isKnown = step.World.Versions.TryRemove(Visitors.Tool, out var previous);
        step.AfterRound(() => ResetAsync(step, "tool"));
        if (!await step.RunAsync($"swarmnet service update -q --timeout 100s --update-canary 1 --env-add VERSION={version} tool"))
            return;
        var promotes = step.OneIn(2) || !isKnown;
        var command = promotes ? "swarmnet service promote" : "swarmnet service abort";
        if (await step.RunAsync($"{command} -q --timeout 100s tool") && !step.IsDisturbed)
            await step.ExpectVersionAsync(Visitors.Tool, promotes ? version : previous);
    }

    /// <summary>Access is withdrawn between a release and its rollback, and must stay withdrawn.</summary>
    private static async Task RevokeAsync(Step step)
    {
        const string Update = "swarmnet service update -q --timeout 100s";
        step.World.Versions.TryRemove(Visitors.Tool, out _);
        step.CleanUp($"{Update} --label-rm swarmnet.domain.option tool");
        step.AfterRound(() => ResetAsync(step, "tool"));
        string[] commands =
        [
            $"{Update} --label-add 'swarmnet.domain.option=/admin allow-ip=192.0.2.0/24' tool",
            $"{Update} --env-add VERSION={step.World.NextNumber()} tool",
            $"{Update} --label-add 'swarmnet.domain.option=/admin allow-ip=198.51.100.0/24' tool",
            "swarmnet service rollback -q --timeout 100s tool",
        ];
        foreach (var command in commands)
            if (!await step.RunAsync(command))
                return;
        if ((await step.World.Visitors.GetFromAllAsync(Visitors.Tool, "/admin/")).Any(page => page.Status == 200))
            step.Report(Property.Availability, "a protected path is open", step.Result.All);
    }

    private static async Task ScaleAsync(Step step)
    {
        var replicas = step.Random.Next(2, 5);
        if (await step.RunCarelesslyAsync($"swarmnet service scale -q tool={replicas}"))
            await step.ExpectAsync("that many tasks run", async () => (await step.Hosts.QueryAsync(
                $"swarmnet service ls --format '{{{{.Name}}}} {{{{.Replicas}}}}' | grep '^tool {replicas}/{replicas}'")).ExitCode == 0);
    }
}
