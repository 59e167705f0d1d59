using System.Globalization;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Benchmarks.Gateway;

/// <summary>CPU time per request and memory of the proxy, beside nginx, Caddy and Traefik.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed partial class GatewayBenchmark
{
    private const int Routes = 5;
    private const int Clients = 64;
    private static readonly int Rounds = BenchmarkSize.Of(5, smoke: 1);
    private static readonly int Seconds = BenchmarkSize.Of(3, smoke: 1);

    [Test]
    public Task Requests_beside_other_proxies() =>
        Environment.GetEnvironmentVariable("SWARMNET_BENCH_BASELINE") is { Length: > 0 } baseline
            ? BesideBaselineAsync(baseline)
            : BesideOtherProductsAsync();

    private static async Task BesideBaselineAsync(string program)
    {
        await using var backend = await BenchedProxy.BackendAsync();
        await using var ours = await BenchedProxy.SwarmnetAsync(backend.HttpPort, Routes);
        await using var baseline = await BenchedProxy.SwarmnetAsync(backend.HttpPort, Routes, program: program);
        await MeasureAsync([("swarmnet", ours), ("baseline", baseline)], []);
    }

    private static async Task BesideOtherProductsAsync()
    {
        await using var backend = await BenchedProxy.BackendAsync();
        var port = backend.HttpPort;
        await using var ours = await BenchedProxy.SwarmnetAsync(port, Routes);
        await using var nginx = await BenchedProxy.NginxAsync(port, Routes);
        await using var caddy = await BenchedProxy.CaddyAsync(port, Routes);
        await using var traefik = await BenchedProxy.TraefikAsync(await LabTools.RequireAsync("traefik"), port, Routes);
        await using var manyRoutes = await BenchedProxy.SwarmnetAsync(port, 5000);
        await using var logging = await BenchedProxy.SwarmnetAsync(port, Routes, logs: true);
        await MeasureAsync(
            [("swarmnet", ours), ("nginx", nginx), ("caddy", caddy), ("traefik", traefik)],
            [("5000_routes", manyRoutes), ("access_log", logging)]);
    }

    /// <param name="variants">this version with other settings</param>
    private static async Task MeasureAsync(
        (string Name, BenchedProxy Proxy)[] products, (string Name, BenchedProxy Proxy)[] variants)
    {
        (string Name, BenchedProxy Proxy)[] all = [.. variants, .. products];
        foreach (var (name, proxy) in all)
            ReportMemory($"gateway.{name}.idle", proxy.Megabytes);

        var loaded = new Dictionary<string, (double Resident, double Anonymous)>();
        await CompareAsync("plain", all, proxy => KeepAliveAsync("http", proxy.HttpPort));
        await CompareAsync("tls", products, proxy => KeepAliveAsync("https", proxy.HttpsPort));
        await CompareAsync("tls_1mb", products, proxy => LoadAsync("https", proxy.HttpsPort, $"--duration={Seconds}", isLarge: true));
        await CompareAsync("handshake", products, proxy => HandshakesAsync(proxy.HttpsPort));
        foreach (var (name, megabytes) in loaded)
            ReportMemory($"gateway.{name}.loaded", megabytes);

        // Rounds alternate their order, and a ratio compares the same round: the machine's speed drifts.
        async Task CompareAsync(string load, (string Name, BenchedProxy Proxy)[] proxies, Func<BenchedProxy, Task<int>> run)
        {
            var costs = proxies.ToDictionary(one => one.Name, _ => new List<double>());
            for (var round = 0; round < Rounds; round++)
                foreach (var (name, proxy) in round % 2 == 0 ? proxies : proxies.AsEnumerable().Reverse())
                {
                    var before = proxy.Cpu;
                    var requests = await run(proxy);
                    costs[name].Add((proxy.Cpu - before).TotalMicroseconds / requests);
                    loaded[name] = new[] { loaded.GetValueOrDefault(name), proxy.Megabytes }.Max();
                }
            foreach (var (name, cost) in costs)
            {
                Figures.Report($"gateway.{name}.{load}_cpu_us", Figures.Median(cost), "us");
                var ratio = Figures.Median(costs["swarmnet"].Zip(cost, (own, other) => own / other));
                if (!products.Any(product => product.Name == name))
                    Figures.Report($"gateway.{name}.{load}_cpu_to_base", 1 / ratio, "ratio");
                else if (name != "swarmnet")
                    Figures.Report($"gateway.{load}_cpu_to_{name}", ratio, "ratio");
            }
        }
    }

    private static void ReportMemory(string figure, (double Resident, double Anonymous) megabytes)
    {
        Figures.Report($"{figure}_mb", megabytes.Resident, "MB");
        Figures.Report($"{figure}_anonymous_mb", megabytes.Anonymous, "MB");
    }

    private static Task<int> KeepAliveAsync(string scheme, int port) => LoadAsync(scheme, port, $"--duration={Seconds}");

    /// <summary>One request on each new connection, without session resumption.</summary>
    private static async Task<int> HandshakesAsync(int port)
    {
        var total = 0;
        for (var batch = 0; batch < BenchmarkSize.Of(8, smoke: 1); batch++)
            total += await LoadAsync("https", port, $"--requests={Clients}");
        return total;
    }

    /// <summary>The client offers one group and one cipher, so that every proxy performs the same cryptography.</summary>
    /// <returns>the number of requests</returns>
    private static async Task<int> LoadAsync(string scheme, int port, string amount, bool isLarge = false)
    {
        var output = (await Programs.RunAsync(
            "h2load", "--h1", $"--clients={(isLarge ? Clients / 4 : Clients)}", amount, "--groups=X25519", "--tls13-ciphers=TLS_AES_128_GCM_SHA256",
            $"--connect-to=127.0.0.1:{port}", $"{scheme}://{BenchedProxy.Host}:{port}{(isLarge ? BenchedProxy.LargePath : "/")}")).Succeeded();
        Assert.That(output, Does.Contain(" 0 failed, 0 errored").And.Contain(" 0 3xx, 0 4xx, 0 5xx"));
        if (scheme == "https")
            Assert.That(output, Does.Contain("TLSv1.3").And.Contain("Server Temp Key: X25519"));
        return int.Parse(SuccessCount().Match(output).Groups[1].Value, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(@"status codes: ([1-9]\d*) 2xx")]
    private static partial Regex SuccessCount();
}
