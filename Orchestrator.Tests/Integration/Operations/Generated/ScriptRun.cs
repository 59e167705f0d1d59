using System.Collections.Concurrent;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Plays a script on a new cluster, and checks the four properties after each round.</summary>
internal sealed class ScriptRun(World world)
{
    /// <param name="name">of the folder for the transcript and the logs</param>
    public static async Task<ImmutableList<Violation>> PlayAsync(Script script, string name)
    {
        var (setup, transcript) = (new Setup(script.Seed), new Transcript(name));
        var violations = new Violations(transcript);
        transcript.Add($"script {script}");
        await using var lab = await Lab.HostsAsync(Hosts.Spare);
        await using var hosts = new Hosts(lab, transcript);
        await hosts.StartAsync(setup);
        var project = await Installation.RunAsync(hosts, setup);
        var authority = string.Join('\n', await hosts.ReadAsync("swarmnet certificate ca"));
        await using var visitors = new Visitors(lab, violations, authority);
        var world = new World(setup, hosts, visitors, violations, transcript) { Project = project };
        await ReportTimeoutAsync(violations, new ScriptRun(world).PlayAsync(script));
        // Backups matter most when the cluster stays broken.
        transcript.Add("--- restoring the remaining backups");
        await ReportTimeoutAsync(violations, DataOperations.VerifyBackupsAsync(world));
        if (!violations.All.IsEmpty)
            await File.WriteAllTextAsync($"{transcript.Folder}/state.txt", (await hosts.QueryAsync(
                "swarmnet doctor; swarmnet node ls; swarmnet volume ls; swarmnet stack history shop; "
                + "swarmnet service ps --no-trunc $(swarmnet service ls -q); swarmnet events --since 1h --until 0s")).All);
        transcript.Add($"--- {violations.All.Count} violations in {script.Count} operations");
        return violations.All;
    }

    private static async Task ReportTimeoutAsync(Violations violations, Task work)
    {
        try
        {
            await work;
        }
        catch (TimeoutException failure)
        {
            violations.Add(Property.Diagnosis, "the cluster does not recover", failure.Message);
        }
    }

    private async Task PlayAsync(Script script)
    {
        await SettleAsync();
        await DataOperations.SetPolicyAsync(world);
        world.Visitors.Start();
        for (var round = 0; round < script.Rounds.Length; round++)
        {
            world.Violations.Round = round;
            world.Transcript.Add($"--- round {round + 1}: {string.Join('+', script.Rounds[round])}");
            await PlayAsync(script.Rounds[round]);
            await VerifyVersionsAsync();
            await DataOperations.VerifyAsync(world);
        }
    }

    private async Task PlayAsync(ImmutableArray<Draw> round)
    {
        var afterRound = new ConcurrentQueue<Func<Task>>();
        var steps = round.Select(draw => (Entry: Catalog.Find(draw.Name), Step: new Step(world, draw, round.Length > 1, afterRound))).ToArray();
        var operations = steps.Where(one => one.Entry is Operation).ToArray();
        var migrations = world.VersionsThatReported("begin");
        if (steps[0] is (HostEvent hostEvent, var eventStep))
        {
            var endExcuse = world.Visitors.Excuse(hostEvent.IsVoluntary ? [] : Visitors.Sites);
            await hostEvent.RunAsync(eventStep, RunOperationsAsync);
            await FinishAsync();
            endExcuse();
            return;
        }
        await RunOperationsAsync();
        await FinishAsync();
        if (!await World.WaitAsync(30, () => Task.FromResult(!UnfinishedMigrations().Any())))
            world.Violations.Add(Property.Durability, "a migration was stopped halfway", $"version {UnfinishedMigrations().First()}");

        IEnumerable<int> UnfinishedMigrations() =>
            world.VersionsThatReported("begin").Except(migrations).Except(world.VersionsThatReported("end"));

        Task RunOperationsAsync() => Task.WhenAll(operations.Select(async (one, index) =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(index == 0 ? 0 : one.Step.Random.Next(4000)), TimeProvider.System);
            await ((Operation)one.Entry).RunAsync(one.Step);
        }));

        async Task FinishAsync()
        {
            while (afterRound.TryDequeue(out var action))
                await action();
            await SettleAsync();
        }
    }

    /// <summary>The cluster must become healthy by itself, or through the fix that it prints.</summary>
    private async Task SettleAsync()
    {
        string? broken = null;
        if (await World.WaitAsync(90, async () => (broken = await FindBrokenAsync()) is null))
            return;
        world.Transcript.Add($"{broken} stays broken");
        await Doctor.RepairAsync(world, broken!, async () => await FindBrokenAsync() != broken);
        await Site.PollAsync("a healthy cluster", FindBrokenAsync, subject => subject is null);
    }

    /// <returns>the name of a node or a service that does not work; null if there is none</returns>
    private async Task<string?> FindBrokenAsync()
    {
        var lists = await world.Hosts.QueryAsync("""
            swarmnet node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}' &&
            swarmnet service ls --format '{{.Name}} {{.Mode}} {{.Replicas}}'
            """);
        if (lists.ExitCode != 0)
            return $"host{Hosts.First}";
        var unhealthy = Site.Lines(lists.Output).FirstOrDefault(line =>
            !Regex.IsMatch(line, @" Ready(?: Leader| Reachable)?$| job | (\d+)/\1\b|^shop_migrate "));
        if (unhealthy is not null)
            return unhealthy.Split(' ')[0];
        foreach (var (site, service) in Visitors.Sites.Zip(["shop_web", "shop_db", "tool", "edge"]))
            if ((await world.Visitors.GetFromAllAsync(site, "/ok")).Any(response => response.Status != 200))
                return service;
        return (await world.Visitors.GetFromAllAsync(Visitors.Shop, "/api/")).All(response => response.Status == 200)
            ? null
            : "shop_api";
    }

    private async Task VerifyVersionsAsync()
    {
        foreach (var (site, version) in world.Versions)
        {
            if (await World.WaitAsync(30, () => world.ServesAsync(site, version)))
                continue;
            var page = await world.Visitors.GetAsync(Hosts.First, site);
            world.Violations.Add(Property.ExitCode, $"{site} does not serve the last deployed version", $"{version}: {page}");
            world.Versions.TryRemove(site, out _);
        }
    }
}
