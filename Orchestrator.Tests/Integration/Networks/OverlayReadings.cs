using System.Net;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Helpers that create, inspect and send requests to services on overlay networks.</summary>
internal static class OverlayReadings
{
    public static readonly TimeSpan Short = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Creates a web server on port 80 that responds with its task name and the client's address.
    /// </summary>
    /// <param name="flags">flags for <c>service create</c></param>
    public static Task CreateWebAsync(this LabCluster cluster, string name, params string[] flags) => cluster.CreateAsync(
        name, flags, cluster.Runtime == "docker" ? ["nginx:latest"] : ["busybox", "httpd", "-f", "-p", "80", "-h", cluster.Lab.Pages]);

    /// <summary>Creates a web server for many concurrent clients, run from this host's files.</summary>
    public static Task CreateBusyWebAsync(this LabCluster cluster, string name, params string[] flags) => cluster.CreateAsync(
        name, [.. flags, "--mount", "type=bind,source=/,target=/host,readonly"],
        ["nginx:latest", "chroot", "/host", "/usr/bin/python3",
            Path.Combine(TestContext.CurrentContext.TestDirectory, "Testdata", "networks", "web_server.py")]);

    private static async Task CreateAsync(this LabCluster cluster, string name, string[] flags, string[] command) =>
        (await cluster.RunAsync(["service", "create", "-d", "--name", name, "--env", "WHO={{.Task.Name}}",
            "--stop-grace-period", "2s", .. flags, .. command])).Succeeded();

    /// <summary>The service's virtual IPv4 address on that network.</summary>
    public static async Task<string> VirtualAddressAsync(this LabCluster cluster, string service, string network)
    {
        var id = (string)(await cluster.Api.ReadAsync($"/networks/{network}"))["Id"]!;
        var endpoint = (await cluster.Api.ReadAsync($"/services/{service}"))["Endpoint"]!;
        return endpoint["VirtualIPs"]!.AsArray().Where(address => (string)address!["NetworkID"]! == id)
            .Select(address => ((string)address!["Addr"]!).Split('/')[0]).Single(address => !address.Contains(':'));
    }

    /// <summary>IPv4 and IPv6 addresses of a task on a network, in that order.</summary>
    public static ImmutableArray<string> AddressesOn(this TaskReading task, string network) =>
    [
        .. task.Json["NetworksAttachments"]?.AsArray()
            .Where(joined => (string)joined!["Network"]!["Spec"]!["Name"]! == network)
            .SelectMany(joined => joined!["Addresses"]!.AsArray())
            .Select(address => ((string)address!).Split('/')[0]) ?? [],
    ];

    public static string NameOf(this TaskReading task, string service) => $"{service}.{(int)task.Json["Slot"]!}.{task.Id}";

    public static NetworkSpace Network(this TaskReading task) => NetworkSpace.OfProcess(task.Pid);

    /// <summary>Returns the web server's response, or the error.</summary>
    public static async Task<string> AskAsync(this NetworkSpace from, string address, int port = 80, string path = "/")
    {
        using var client = from.Http(Short);
        var host = address.Contains(':') ? $"[{address}]" : address;
        try
        {
            return (await client.GetStringAsync($"http://{host}:{port}{path}")).Trim();
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException or IOException)
        {
            return $"no answer: {exception.Message}";
        }
    }

    /// <summary>Waits until the web server responds. A task may be running shortly before it listens.</summary>
    public static Task<string> WaitAnswerAsync(this NetworkSpace from, string address, int port = 80) => Eventually.Get(
        $"an answer at {address} port {port}", () => from.AskAsync(address, port), answer => answer.Contains(" answers "));

    /// <summary>Resolves a name inside the task and returns the sorted addresses (IPv4 by default).</summary>
    public static async Task<ImmutableArray<string>> LookUpAsync(
        this LabCluster cluster, TaskReading task, string name, string kind = "ahostsv4")
    {
        var found = await cluster.Lab.InTaskAsync(task.Pid, "getent", kind, name);
        return
        [
            .. found.Output.Split('\n').Where(line => line.Contains("STREAM", StringComparison.Ordinal))
                .Select(line => line.Split(' ')[0]).Order(StringComparer.Ordinal),
        ];
    }

    public static IPEndPoint At(this Lab lab, int host, int port) => new(IPAddress.Parse(lab.Address(host)), port);
}
