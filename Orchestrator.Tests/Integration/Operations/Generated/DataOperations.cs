using System.Globalization;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Backups, restores and moves of the database, and the checks of its rows.</summary>
internal static class DataOperations
{
    public static readonly ImmutableArray<Operation> All =
    [
        new("backup", Subject.Data, 5, BackUpAsync),
        new("backup-typo", Subject.Data, 2, MistypeDumpAsync) { Applies = setup => setup.UsesDumps },
        new("restore", Subject.Data, 3, RestoreAnyAsync),
        new("reset", Subject.Cluster, 1, ResetAsync),
        new("move", Subject.Data, 3, MoveAsync),
        new("remove-in-use", Subject.Data, 1, RemoveInUseAsync),
        new("prune", Subject.Data, 2, PruneAsync),
    ];

    /// <summary>Uses the retention that the manual recommends.</summary>
    public static async Task SetPolicyAsync(World world)
    {
        var volumes = await world.Hosts.ReadAsync("swarmnet volume ls --format '{{.Name}} {{.State}}' | grep '^shop.* in use'");
        world.Volume = volumes[0].Split(' ')[0];
        var dump = world.Setup.UsesDumps
            ? $"{DumpOf("rows")} --restore-command \"sh -c 'gunzip >/data/new && mv /data/new /data/rows'\" "
            : "";
        await world.Hosts.EnsureAsync($"swarmnet volume backup --repository {world.Hosts.Folder}/repository "
            + $"--password-secret restic --keep-daily 7 --keep-monthly 6 {dump}{world.Volume}");
    }

    public static async Task VerifyAsync(World world)
    {
        var ledger = world.Visitors.Ledger;
        var (required, discarded) = (ledger.Required, ledger.Discarded);
        var response = await Site.PollAsync("the database's rows",
            () => world.Visitors.GetAsync(world.Visitors.Pool[0], Visitors.Database, "/cgi-bin/rows"), read => read.Status == 200);
        var rows = Site.Lines(response.Body)
            .Select(line => int.TryParse(line, CultureInfo.InvariantCulture, out var row) ? row : 0).ToHashSet();
        var (lost, kept) = (required.Except(rows), discarded.Intersect(rows));
        if (!lost.IsEmpty)
            world.Violations.Add(Property.Durability, "acknowledged writes are lost", $"{lost.Count}, from {lost.Min()} to {lost.Max()}");
        if (!kept.IsEmpty)
            world.Violations.Add(Property.ExitCode, "a restore kept newer rows", $"{kept.Count}, from {kept.Min()}");
        ledger.Forget(lost.Union(kept));
    }

    /// <summary>Restores the backups that no operation has restored.</summary>
    public static async Task VerifyBackupsAsync(World world)
    {
        foreach (var backup in world.Backups.Reverse())
        {
            await RestoreAsync(new Step(world, new("restore", 0), isDisturbed: false, []), backup);
            await VerifyAsync(world);
        }
    }

    /// <returns>whether the backup succeeded</returns>
    public static async Task<bool> BackUpAsync(Step step)
    {
        var required = step.World.Visitors.Ledger.Required;
        var succeeded = await step.RunAsync($"swarmnet volume backup {step.World.Volume}");
        Record(step, required);
        return succeeded;
    }

    private static string DumpOf(string file) => $"--command \"sh -c 'cat /data/{file} | gzip'\"";

    private static void Record(Step step, ImmutableHashSet<int> required)
    {
        if (step.Result.ExitCode == 0)
            step.World.Backups = step.World.Backups.Add(step.World.Visitors.Ledger.EndBackup(step.Result.Output.Trim(), required));
        else
            step.AfterRound(() => WaitUntilIdleAsync(step.World));
    }

    /// <summary>A backup, a restore or a move continues after its command has failed.</summary>
    private static Task<string[]> WaitUntilIdleAsync(World world) => world.Hosts.ReadAsync(
        $"swarmnet volume backup --show {world.Volume} >runs && swarmnet volume ls --format '{{{{.State}}}}' >states "
        + "&& ! sed '1,/^VOLUME/d' runs | grep -Ev 'ago +(succeeded|failed)' | grep ago && ! grep '(' states");

    /// <summary>A backup that warns has not claimed to be good.</summary>
    private static async Task MistypeDumpAsync(Step step)
    {
        var (volume, required) = (step.World.Volume, step.World.Visitors.Ledger.Required);
        step.CleanUp($"swarmnet volume backup {DumpOf("rows")} {volume}");
        if (!await step.RunAsync($"swarmnet volume backup {DumpOf("row")} {volume}"))
            return;
        await step.TryAsync($"swarmnet volume backup {volume}");
        if (!step.Result.Errors.Contains("warning", StringComparison.OrdinalIgnoreCase))
            Record(step, required);
        else // as the warning advises. This follows the clean-up above, which corrects the command
            step.CleanUp($"swarmnet volume backup --accept {volume}");
    }

    private static async Task RestoreAnyAsync(Step step)
    {
        if (!step.World.Backups.IsEmpty || await BackUpAsync(step))
            await RestoreAsync(step, step.Pick([.. step.World.Backups]));
    }

    private static async Task RestoreAsync(Step step, SavedWrites backup)
    {
        var (world, ledger) = (step.World, step.World.Visitors.Ledger);
        var acknowledged = ledger.Acknowledged;
        world.Backups = world.Backups.Remove(backup);
        ledger.BeginRestore(backup);
        if (await step.TryAsync($"swarmnet volume restore --snapshot {backup.Snapshot} {world.Volume}"))
            ledger.EndRestore(backup, acknowledged);
        else if (step.IsDisturbed)
            step.AfterRound(async () =>
            {
                await WaitUntilIdleAsync(world);
                await RestoreAsync(new Step(world, new("restore", 0), isDisturbed: false, []), backup);
            });
        else
        {
            step.Report(Property.Durability, "a successful backup does not restore", step.Result.All);
            ledger.EndRestore(backup with { Writes = ledger.Required, LastSent = int.MaxValue }, acknowledged);
        }
    }

    /// <summary>Starts again on an empty volume, and returns to the data through a backup.</summary>
    private static async Task ResetAsync(Step step)
    {
        var world = step.World;
        if (!await BackUpAsync(step))
            return;
        var endExcuse = world.Visitors.Excuse(Visitors.Database);
        world.Visitors.Ledger.BeginRestore(world.Backups[^1]);
        await step.RunAsync($"swarmnet service scale -q shop_db=0 && swarmnet volume reset {world.Volume}");
        await step.Hosts.EnsureAsync("swarmnet service scale -q shop_db=1");
        await RestoreAsync(step, world.Backups[^1]);
        world.RollbackTargets = [];
        endExcuse();
    }

    private static async Task MoveAsync(Step step)
    {
        var source = await step.World.DatabaseHostAsync();
        var target = step.Pick([.. Hosts.Members.Where(host => host != source)]);
        if (await step.RunAsync($"swarmnet volume move {step.World.Volume} host{target}") && !step.IsDisturbed)
            await step.ExpectAsync("the volume is on that node", async () => await step.World.DatabaseHostAsync() == target);
        step.AfterRound(() => WaitUntilIdleAsync(step.World));
    }

    private static async Task RemoveInUseAsync(Step step)
    {
        string[] commands =
        [
            $"swarmnet volume rm {step.World.Volume}", "swarmnet secret rm salt", "swarmnet secret rm restic",
            "swarmnet config rm motd", "swarmnet network rm shop_default",
        ];
        foreach (var command in commands)
            if (await step.TryAsync(command))
                step.Report(Property.Durability, "an object in use was removed", command);
    }

    private static async Task PruneAsync(Step step)
    {
        var node = $"--filter node=host{step.Pick(Hosts.Members)}";
        await step.RunAsync(step.Pick(
            "swarmnet volume prune -f && swarmnet network prune -f && swarmnet image prune -f",
            $"docker container prune -f {node} && docker volume prune -f {node} && docker image prune -af {node}"));
    }
}
