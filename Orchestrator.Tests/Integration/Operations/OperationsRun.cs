using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Deploys the applications, plays rounds while clients write, and checks the data after each.</summary>
/// <param name="postgres">if given, the run also deploys this sample, and ends by replacing a host</param>
internal sealed class OperationsRun(Site site, Blog blog, Etcd etcd, PostgresHa? postgres)
{
    /// <summary>More than one, because a busy machine also causes elections and missed heartbeats.</summary>
    private const int AttemptsAlone = 3;

    private readonly SiteBackups _backups = new(site, blog, etcd);
    private readonly EngineWatch _watch = new(site);

    public async Task RunAsync(IEnumerable<Round> rounds)
    {
        await DeployAsync();
        using var end = new CancellationTokenSource();
        var writers = Task.WhenAll(
            blog.Ledger.WriteAsync(blog.WriteAsync, end.Token), etcd.Ledger.WriteAsync(etcd.WriteAsync, end.Token));
        try
        {
            await VerifyAsync();
            await PerformAloneAsync(new Operation(OperationKind.BackUpDatabase, TimeSpan.Zero, 0));
            foreach (var round in rounds)
                await PlayAsync(round);
            site.Transcript.Add("--- restoring the remaining backups");
            await _backups.VerifyAllAsync();
            if (postgres is not null)
            {
                await new HostReplacement(site, blog, etcd, postgres).RunAsync(_backups, _watch);
                await SettleAsync();
                await VerifyAsync();
            }
            await RequireLossesFoundAsync();
        }
        finally
        {
            await end.CancelAsync();
            await writers;
        }
    }

    private async Task DeployAsync()
    {
        var root = Programs.RepositoryRoot;
        var images = (await Programs.RunAsync($"{root}/scripts/lab-cache", "blog")).Succeeded();
        _watch.Start();
        await site.StartAsync();
        await site.EnsureAsync($"swarmnet image push -q --input '{images}'");
        await site.EnsureAsync($"cp '{root}'/Orchestrator.Tests/Testdata/operations/* . "
            + $"&& cp '{root}/samples/etcd/compose.yaml' kv.yaml && date +%N >password && date +%N >salt");
        await Task.WhenAll(blog.InstallAsync(), site.EnsureAsync(Etcd.Deploy));
        await _backups.SetPoliciesAsync();
        if (postgres is not null)
            await postgres.InstallAsync(spare: Site.ProjectHost);
    }

    /// <summary>An operation may fail beside the others and the fault, but must then succeed alone.</summary>
    private async Task PlayAsync(Round round)
    {
        site.Transcript.Add(
            $"--- {string.Join(", ", round.Operations.Select(one => one.Kind))}; fault: {round.Fault.Kind}");
        var faults = new HostFaults(site, _watch);
        var administrator = new Administrator(site, _backups, Site.ManagerOtherThan(round.Fault.Host));
        await faults.PrepareAsync(round.Fault);
        var outcomes = Task.WhenAll(round.Operations.Select(async operation =>
        {
            await Task.Delay(operation.Delay, TimeProvider.System);
            return await administrator.PerformAsync(operation);
        }));
        await Task.WhenAll(outcomes, faults.InjectAsync(round.Fault));
        // An overlapping rollback may have returned to the spec with 0 replicas.
        if (round.Operations.Any(operation => operation.Kind == OperationKind.Scale))
            await site.EnsureAsync("swarmnet service scale -d blog_wordpress=2 blog_db=1");
        await SettleAsync();
        foreach (var (operation, succeeded) in round.Operations.Zip(await outcomes))
            if (!succeeded)
                await PerformAloneAsync(operation);
        await VerifyAsync();
    }

    private async Task PerformAloneAsync(Operation operation)
    {
        for (var attempt = 1; attempt <= AttemptsAlone; attempt++)
        {
            site.Transcript.Add($"--- {operation.Kind} alone, attempt {attempt}");
            var succeeded = await new Administrator(site, _backups, Site.ProjectHost).PerformAsync(operation);
            await SettleAsync();
            if (succeeded)
                return;
        }
        throw new AssertionException($"{operation.Kind} failed {AttemptsAlone} times in a healthy cluster");
    }

    /// <summary>The cluster must finish all operations and run all replicas without help.</summary>
    private async Task SettleAsync()
    {
        await site.WaitForNodesAsync();
        await _backups.WaitUntilIdleAsync();
        await site.WaitAsync(
            "swarmnet volume ls --format '{{.Name}} {{.State}}'", copies => !copies.Any(copy => copy.Contains('(')));
        await site.WaitAsync($"swarmnet service inspect {Etcd.Service} blog_db blog_wordpress blog_proxy"
            + " --format '{{.Spec.Name}} {{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}'",
            services => !services.Any(service => Regex.IsMatch(service, "updating|rollback_started")));
        await site.WaitAsync("swarmnet service ls --format '{{.Name}} {{.Replicas}}'",
            services => services.All(service => Regex.IsMatch(service, @" (\d)/\1")));
    }

    /// <summary>Destroys acknowledged writes, to show that the checks would have noticed a loss.</summary>
    private async Task RequireLossesFoundAsync()
    {
        site.Transcript.Add("--- losing writes on purpose");
        var key = etcd.Ledger.Required.Min();
        await etcd.DeleteAsync(key);
        await RequireFailureAsync(etcd.VerifyAsync, $"an etcd member lacks: {key}");

        var upload = blog.Ledger.Required.Min();
        File.Delete($"{site.Lab.ProjectOf(Site.ProjectHost)}/uploads/w{upload}.txt");
        await RequireFailureAsync(blog.VerifyAsync, $"WordPress does not serve: {upload}");
        await blog.DeleteAsync(upload);
        await RequireFailureAsync(blog.VerifyAsync, $"MariaDB lacks: {upload}");

        // A restore that reports success and changes nothing.
        blog.Ledger.EndRestore(new SavedWrites("", [], LastSent: 0), blog.Ledger.Acknowledged);
        await RequireFailureAsync(blog.VerifyAsync, "newer than the restored backup");

        if (postgres is null)
            return;
        var row = postgres.Ledger.All[0].Id;
        await postgres.DeleteAsync(row);
        await RequireFailureAsync(postgres.VerifyAsync, $"PostgreSQL lacks: {row}");
    }

    private async Task RequireFailureAsync(Func<Task> verify, string expected)
    {
        try
        {
            await verify();
        }
        catch (AssertionException failure) when (failure.Message.Contains(expected, StringComparison.Ordinal))
        {
            site.Transcript.Add($"noticed {failure.Message}");
            return;
        }
        throw new AssertionException($"no check reported: {expected}");
    }

    private async Task VerifyAsync()
    {
        _watch.VerifyBudgets();
        await Task.WhenAll(blog.VerifyAsync(), etcd.VerifyAsync());
        if (postgres is not null)
            await postgres.WaitUntilReplicatedAsync();
    }
}
