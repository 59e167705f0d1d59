using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Access;

/// <summary>Revocation, quotas and the audit log across three real managers.</summary>
[NonParallelizable]
internal sealed class UserAccessTests
{
    public static readonly DaemonSetup WithTls = new() { MoreArguments = ["--host", "tls://127.0.0.1:0"] };

    public static int TlsPortOf(DaemonProcess daemon) => int.Parse(
        Regex.Matches(daemon.ReadLog(), @"over TLS on https://127\.0\.0\.1:(\d+)")[^1].Groups[1].Value, CultureInfo.InvariantCulture);

    [Test]
    public async Task Quotas_revocation_and_the_audit_log_span_all_managers()
    {
        await using var managers = new DaemonGroup();
        for (var i = 1; i <= 3; i++)
            managers.Add(await DaemonProcess.StartAsync(WithTls with { Hostname = $"m{i}" }));
        await managers.FormAsync();
        (await managers[0].SwarmnetAsync("namespace", "create", "--quota-tasks", "10", "blue")).Succeeded();
        var issued = (await managers[1].Api.PostAsync(
            "/swarmnet/v1/users", JsonNode.Parse("""{"Name":"dev","Roles":["deployer:blue"]}"""))).Succeeded();
        HttpClient[] clients = [.. managers.Select(manager => TlsClient.For(TlsPortOf(manager), issued))];
        var streams = await Task.WhenAll(clients.Select(client => client.GetAsync("/events", HttpCompletionOption.ResponseHeadersRead)));

        var answers = await Task.WhenAll(Enumerable.Range(0, 30).Select(i => clients[i % 3].CallAsync(
            "POST", "/services/create", ServiceSpecs.Service($"s{i}", 1, "sleep", "600").ToJsonString())));
        Assert.That(answers.CountBy(answer => answer.Status).ToDictionary(), Is.EquivalentTo(new Dictionary<int, int> { [201] = 10, [403] = 20 }));

        (await managers[2].SwarmnetAsync("user", "revoke", "--all", "dev")).Succeeded();
        foreach (var (client, stream) in clients.Zip(streams))
            using (client)
            using (stream)
            {
                TestUsers.Expect(401, await client.CallAsync("GET", "/services?consistency=stale"));
                await Assert.ThatAsync(() => stream.Content.ReadAsStringAsync().WaitAsync(ApiHost.Patience), Throws.InstanceOf<HttpRequestException>());
            }

        string[] search = ["audit", "--user", "dev", "--format", "{{.Node}}"];
        var all = (await managers[0].SwarmnetAsync(search)).Succeeded().Split('\n');
        Assert.That(all.CountBy(node => node).ToDictionary(), Is.EquivalentTo(new Dictionary<string, int> { ["m1"] = 10, ["m2"] = 10, ["m3"] = 10 }));
        Assert.That((await managers[1].SwarmnetAsync("audit", "--search", "update user", "--format", "{{.Node}} {{.From}} {{.Target}}")).Succeeded(),
            Does.Match(@"^m3 uid \d+ dev$"));

        await managers[2].Kill9Async();
        var partial = await managers[0].SwarmnetAsync(search);
        Assert.That((partial.ExitCode, partial.Errors.Contains("entries of node m3 are missing", StringComparison.Ordinal)), Is.EqualTo((5, true)), partial.All);
        await managers[2].StartAgainAsync();
        await Eventually.Get("all entries", () => managers[0].SwarmnetAsync(search), result => result.Output.Trim().Split('\n').Length == 30);
    }
}
