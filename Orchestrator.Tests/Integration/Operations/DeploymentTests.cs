using System.Collections.Concurrent;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Deploys WordPress under load, over TLS from a host that is not a manager, with the role deployer.</summary>
[Category("Lab"), Category("Quiet"), Category("Long")]
[NonParallelizable]
internal sealed class DeploymentTests
{
    private const int ClientHost = 4;
    private const int Releases = 20;
    private const int Visitors = 3;
    private const string NoCrash = "none";

    /// <summary>Longer than the gateway holds a request.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly ConcurrentQueue<string> _failures = new();
    private int _requests;

    [Test]
    public async Task Twenty_deployments_fail_no_request_and_each_crash_prints_its_cause()
    {
        await using var lab = await Lab.UpAsync(Site.Hosts.Length);
        await using var site = new Site(lab, new Transcript("deployments"));
        using var blog = new Blog(site) { Timeout = Patience, ConnectTimeout = Patience };
        await PrepareAsync(site);
        await blog.InstallAsync(Deploy(0, NoCrash), ClientHost);
        await blog.WriteAsync(0);

        using var end = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, Visitors).Select(_ => UploadAsync(site, blog, end.Token)));
        try
        {
            for (var release = 1; release <= Releases; release++)
                await ReleaseAsync(site, release);
        }
        finally
        {
            await end.CancelAsync();
            await load;
            await site.SaveStateAsync();
        }
        site.Transcript.Add($"{_requests} requests");
        Assert.That(_failures, Is.Empty, $"Logs: {site.Transcript.Folder}");
        Assert.That(_requests, Is.GreaterThan(Releases * Visitors));
    }

    private static string Deploy(int release, string crash) =>
        $"unset SWARMNET_HOST DOCKER_HOST; RELEASE={release} CRASH={crash} "
        + "swarmnet --context prod stack deploy -c blog.yaml -c blog.release.yaml blog";

    private static async Task PrepareAsync(Site site)
    {
        var root = Programs.RepositoryRoot;
        var images = (await Programs.RunAsync($"{root}/scripts/lab-cache", "blog")).Succeeded();
        await site.StartAsync();
        await site.EnsureAsync($"swarmnet image push -q --input '{images}'");
        await site.EnsureAsync($"swarmnet user create dev --role deployer:{Site.Namespace}");
        File.Copy(
            $"{site.Lab.ProjectOf(Site.ProjectHost)}/dev.context", $"{site.Lab.ProjectOf(ClientHost)}/dev.context");
        // The operations test shortens nginx's default timeout because of its faults.
        await site.EnsureAsync($"cp '{root}'/Orchestrator.Tests/Testdata/operations/* . "
            + "&& sed -i /proxy_connect_timeout/d proxy.conf "
            + "&& date +%N >password && date +%N >salt && swarmnet context import prod dev.context", ClientHost);
    }

    private async Task ReleaseAsync(Site site, int release)
    {
        // nginx starts first, and WordPress stops first. Each has two broken releases in a row.
        var crash = release switch
        {
            2 or 11 or 12 => "proxy",
            4 or 5 => "wordpress",
            _ => NoCrash,
        };
        var result = await site.RunAsync(Deploy(release, crash), ClientHost);
        var isExpected = crash == NoCrash
            ? result.ExitCode == 0
            : result.ExitCode != 0 && result.All.Contains($"release {release} is broken", StringComparison.Ordinal);
        if (!isExpected)
            _failures.Enqueue($"release {release} exited with {result.ExitCode}: {result.All}");
    }

    /// <summary>No proxy repeats a POST, so a retry cannot hide a lost request.</summary>
    private async Task UploadAsync(Site site, Blog blog, CancellationToken ct)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (!ct.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            try
            {
                await blog.WriteAsync(Interlocked.Increment(ref _requests));
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
            {
                site.Transcript.Add($"a request failed: {failure.Message}");
                _failures.Enqueue(failure.Message);
            }
        }
    }
}
