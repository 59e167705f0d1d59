using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Tests.Integration.Certificates;

/// <summary>Managers and a worker, at which DNS points. Pebble runs on the lab's client.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class CertificateLabTests
{
    private const string ClientAddress = "192.0.2.10";
    private const string First = "one.example.com";
    private const string Second = "two.example.com";

    [Test]
    public Task Every_node_serves_a_certificate_that_is_replaced_under_load() => RunAsync(isFull: false);

    [Test]
    public Task Every_node_serves_a_certificate_that_survives_the_leader_and_renews_under_load() => RunAsync(isFull: true);

    /// <param name="isFull">with three managers, a renewal that becomes due, and a leader that is killed</param>
    private static async Task RunAsync(bool isFull)
    {
        int[] hosts = isFull ? [1, 2, 3, 4] : [1, 2];
        var worker = hosts[^1];
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts.Length, "process");
        var lab = cluster.Lab;
        if (isFull)
            (await cluster.RunAsync("node", "promote", "host2", "host3")).Succeeded();
        foreach (var host in hosts[..^1])
        {
            if (isFull)
                await cluster.Daemon(host).WaitReachableAsync(3);
            await File.AppendAllTextAsync($"{lab.Directory}/{host}/hosts", $"{lab.Address(worker)} {First} {Second}\n");
        }
        await using var names = NameServer.Start(lab.Client, ClientAddress, lab.Address(worker));
        await using var pebble = await PebbleServer.StartAsync(new PebbleSetup(ClientAddress, 14000, 15000, $"{ClientAddress}:53")
        {
            ValiditySeconds = isFull ? 30 : 86400, Prefix = [.. lab.RunIn(1)[..^2], "client"],
        });
        using var root = X509Certificate2.CreateFromPem(pebble.IssuingRoot);
        (await cluster.RunAsync("certificate", "settings", "--acme-directory", pebble.DirectoryUrl, "--acme-root", pebble.RootFile)).Succeeded();
        var pages = Directory.CreateDirectory($"{lab.Directory}/pages").FullName;
        await File.WriteAllTextAsync($"{pages}/index.html", "ok");

        (await cluster.RunAsync(
            "service", "create", "-d", "--name", "web", "--replicas", "2", "--domain", $"{First}=8080", "--no-resolve-image",
            "busybox", "busybox", "httpd", "-f", "-p", "8080", "-h", pages)).Succeeded();
        var start = TimeProvider.System.GetTimestamp();
        await ExplainedAsync(ServedEverywhereAsync(First));
        await TestContext.Out.WriteLineAsync($"HTTPS on every node after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:0.0} s");

        // Each request verifies the certificate in a new handshake, so an expired one would fail it.
        var serials = new ConcurrentDictionary<(int Host, string Serial), bool>();
        foreach (var host in hosts)
            serials[(host, (await GetAsync(host, First)).Serial)] = true;
        var load = Task.WhenAll(hosts.Select(host => Eventually.Get(
            $"a renewed certificate on host{host}",
            async () =>
            {
                var (serial, error) = await GetAsync(host, First);
                Assert.That(error, Is.Null);
                serials[(host, serial)] = true;
                return serials.Keys.Count(key => key.Host == host);
            },
            count => count > 1)));
        if (!isFull)
            (await cluster.RunAsync("certificate", "renew", First)).Succeeded();
        await load;
        if (!isFull)
            return;

        // The CA's DNS query shows that the order is stored and its challenge has started.
        var leader = await LabHttps.LeaderAsync(cluster);
        var survivor = cluster.Daemon(leader % 3 + 1);
        (await survivor.SwarmnetAsync("service", "update", "-d", "--domain-rm", $"{First}=8080", "web")).Succeeded();
        var (issued, killed) = (pebble.Issued, new Lazy<Task>(cluster.Daemon(leader).Kill9Async));
        names.BeforeAnswer = () => killed.Value;
        (await survivor.SwarmnetAsync("service", "update", "-d", "--domain-add", $"{Second}=8080", "web")).Succeeded();
        await Eventually.True("the CA's DNS query", () => killed.IsValueCreated);
        await Eventually.Get("the certificate on the worker", () => GetAsync(worker, Second), seen => seen.Error is null);
        Assert.That(pebble.Issued - issued, Is.EqualTo(1));
        await cluster.Daemon(leader).StartAgainAsync();
        await ExplainedAsync(ServedEverywhereAsync(Second));

        Task ServedEverywhereAsync(string name) => Task.WhenAll(hosts.Select(host =>
            Eventually.Get($"{name} on host{host}", () => GetAsync(host, name), seen => seen.Error is null)));

        async Task ExplainedAsync(Task wait)
        {
            try
            {
                await wait;
            }
            catch (AssertionException missing)
            {
                throw new AssertionException($"{missing.Message}\n{(await cluster.RunAsync("certificate", "ls", "--no-trunc")).All}"
                    + $"{pebble.Log}\n{cluster.Manager.ReadLog()}");
            }
        }

        Task<(string Serial, string? Error)> GetAsync(int host, string name) => LabHttps.GetAsync(cluster, root, host, name);
    }
}
