using System.Globalization;
using Orchestrator.Tests.Integration.Operations;

namespace Orchestrator.Tests.Integration.Applications;

/// <summary>Operates one application as the manual describes it, while its client writes all the time.</summary>
internal sealed class ApplicationScenario(ApplicationLab lab, Application application)
{
    private const string Deploy = "swarmnet stack deploy --build --resolve-image never --timeout 5m app";

    private readonly WriteLedger _ledger = new();

    public async Task RunAsync()
    {
        await DeployAsync();
        using var end = new CancellationTokenSource();
        var writer = _ledger.WriteAsync(WriteAsync, end.Token);
        try
        {
            await VerifyAsync("the deployment");
            await UpdateAsync();
            await RestoreAsync(await BackUpAsync());
            await DrainAsync();
            await RebootAsync();
        }
        finally
        {
            await end.CancelAsync();
            await writer;
        }
    }

    private async Task DeployAsync()
    {
        Assert.That(await File.ReadAllTextAsync(lab.ComposeFile), Does.Not.Contain("swarmnet"));
        await lab.AdministerAsync(Deploy);
        if (application.HasInternalClient)
            await lab.AdministerAsync("swarmnet service create -q --name client --mode global --init "
                + "--network app_default --no-resolve-image busybox:local");
        await lab.EnterThroughAsync(1);
        await RetryAsync(lab.TryAdministerAsync, application.SetUp);
        await RetryAsync(lab.TryClientAsync, application.Prepare);
    }

    private async Task UpdateAsync()
    {
        var before = await WaitForServicesAsync();
        var (text, change) = (await File.ReadAllTextAsync(lab.ComposeFile), application.Update);
        await File.WriteAllTextAsync(lab.ComposeFile, text.Replace(change.Before, change.After));
        await lab.AdministerAsync(Deploy);
        Assert.That(Replaced(before, await VerifyAsync("the update")), Is.EquivalentTo(change.Services));
    }

    private async Task<SavedWrites> BackUpAsync()
    {
        await lab.AdministerAsync("printf secret | swarmnet secret create restic -");
        foreach (var volume in application.Volumes)
            await lab.AdministerAsync(
                $"swarmnet volume backup --repository {lab.Repository} --password-secret restic {volume}");
        await lab.AdministerAsync(application.Configure);

        var before = await WaitForServicesAsync();
        var required = _ledger.Required;
        await lab.AdministerAsync(application.Backup);
        var backup = _ledger.EndBackup("latest", required);
        Assert.That(Replaced(before, await VerifyAsync("the backup")), Is.Empty, "a backup keeps the containers");
        return backup;
    }

    private async Task RestoreAsync(SavedWrites backup)
    {
        var acknowledged = _ledger.Acknowledged;
        _ledger.BeginRestore(backup);
        await lab.AdministerAsync(application.Restore);
        _ledger.EndRestore(backup, acknowledged);
        Assert.That(_ledger.Discarded, Is.Not.Empty, "writes after the backup, whose absence proves the restore");
        await VerifyAsync("the restore");
    }

    private async Task DrainAsync()
    {
        var host = await SelectDataHostAsync();
        await lab.AdministerAsync($"swarmnet node drain --move-volumes host{host}");
        Assert.That((await VerifyAsync("the drain")).Where(container => container.Host == host), Is.Empty);
        await lab.AdministerAsync($"swarmnet node update --availability active host{host}");
    }

    private async Task RebootAsync()
    {
        await lab.RebootAsync(await SelectDataHostAsync());
        await VerifyAsync("the reboot");
    }

    /// <summary>Moves the administrator and the client to another host, which the next step leaves running.</summary>
    private async Task<int> SelectDataHostAsync()
    {
        var host = await lab.HostOfAsync(application.Volumes[0]);
        await lab.EnterThroughAsync(ApplicationLab.Hosts.First(other => other != host));
        return host;
    }

    private async Task<StackContainer[]> VerifyAsync(string step)
    {
        var containers = await WaitForServicesAsync();
        await _ledger.WaitForWriteAsync($"the application after {step}");
        var required = _ledger.Required; // before the read, so that all of them precede it
        var stored = await ReadAsync();
        if (application.HasQuorumReads && required.Except(stored) is { IsEmpty: false } unreadable)
        {
            await TestContext.Out.WriteLineAsync($"after {step}: not readable at first: {string.Join(' ', unreadable)}");
            stored = await Site.PollAsync($"the acknowledged writes after {step}", ReadAsync, required.IsSubsetOf);
        }
        WriteLedger.RequireNone(required.Except(stored), $"acknowledged writes that are lost after {step}");
        WriteLedger.RequireNone(_ledger.Discarded.Intersect(stored), $"writes that outlived the restore after {step}");
        await TestContext.Out.WriteLineAsync($"after {step}: found all {required.Count} acknowledged writes");
        return containers;
    }

    private async Task<HashSet<int>> ReadAsync() =>
        [.. Site.Lines(await RetryAsync(lab.TryClientAsync, application.Read)).Select(line => int.Parse(line, CultureInfo.InvariantCulture))];

    private async Task<StackContainer[]> WaitForServicesAsync()
    {
        StackContainer[] containers = [];
        var expected = application.Services.Order();
        await Site.PollAsync(
            "one healthy container for each service",
            async () => string.Join('\n', (containers = await lab.ContainersAsync()).AsEnumerable()),
            _ => containers.All(container => container.IsHealthy)
                && containers.Select(container => container.Service).Order().SequenceEqual(expected));
        return containers;
    }

    private async Task WriteAsync(int number)
    {
        var result = await lab.TryClientAsync($"N={number}; {application.Write}");
        if (result.ExitCode != 0)
            throw new IOException(result.ToString());
    }

    private static string[] Replaced(StackContainer[] before, StackContainer[] after) =>
        [.. after.ExceptBy(before.Select(old => old.Id), now => now.Id).Select(container => container.Service)];

    private static async Task<string> RetryAsync(Func<string, Task<ProgramResult>> run, string script) =>
        (await Site.PollAsync(script, () => run(script), result => result.ExitCode == 0)).Output;
}
