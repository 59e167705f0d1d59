using System.Diagnostics;

namespace Orchestrator.Tests.Benchmarks.Stacks;

/// <summary>A Compose project of built sites with two replicas each. Each depends on the one before, or the database.</summary>
internal sealed class BuiltProject
{
    private readonly string _folder;
    private readonly string _name;
    private readonly string[] _environment;

    /// <param name="environment">variables of the Docker client, as NAME=VALUE</param>
    /// <param name="moreKeys">further keys of every site, by its number</param>
    /// <param name="deployKeys">further keys of every site's deploy section</param>
    public BuiltProject(
        string parent, string name, int sites, string[] environment, Func<int, string>? moreKeys = null, string deployKeys = "")
    {
        (_folder, _name, _environment) = (Path.Combine(parent, name), name, environment);
        Domains = [.. Enumerable.Range(1, sites).Select(site => $"site{site}.test")];
        var services = Enumerable.Range(1, sites).Select(site => $$$"""
              site{{{site}}}:
                build: site{{{site}}}
                init: true
                restart: always
                depends_on: { {{{(site == 1 ? "db" : $"site{site - 1}")}}}: {condition: service_healthy}}
                healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/"], interval: 1s}
                deploy: {replicas: 2, labels: {swarmnet.domain: site{{{site}}}.test, swarmnet.domain.https-redirect: "false"}, {{{deployKeys}}} }
                {{{moreKeys?.Invoke(site)}}}
            """);
        for (var site = 1; site <= sites; site++)
            File.WriteAllText(Path.Combine(Directory.CreateDirectory($"{_folder}/site{site}").FullName, "Dockerfile"), """
                FROM busybox:local
                COPY index.html /www/
                EXPOSE 80
                CMD ["httpd", "-f", "-p", "80", "-h", "/www"]
                """);
        File.WriteAllText($"{_folder}/compose.yaml", $$"""
            services:
            {{string.Join('\n', services)}}
              db:
                image: busybox:local
                init: true
                restart: always
                command: sleep 99999
                volumes: [data:/data]
                healthcheck: {test: [CMD, "true"], interval: 1s}
            volumes: {data: }
            """);
        Change("first");
    }

    public string[] Domains { get; }

    /// <summary>Every site responds with this text, then its project and number. No two builds share a layer.</summary>
    public void Change(string version)
    {
        for (var site = 1; site <= Domains.Length; site++)
            File.WriteAllText($"{_folder}/site{site}/index.html", $"{version} {_name} {site}");
    }

    public Task<TimeSpan> DeployAsync(DaemonProcess manager) => RunAsync(
        manager.Program, "--host", $"unix://{manager.Socket}", "stack", "deploy", "--build", "-c", "compose.yaml", _name);

    public async Task<TimeSpan> ComposeAsync(params string[] arguments) =>
        await RunAsync([await LabTools.RequireAsync("docker-compose"), .. arguments]);

    private async Task<TimeSpan> RunAsync(params string[] command)
    {
        var start = new ProcessStartInfo("/usr/bin/env", [.. _environment, .. command]) { WorkingDirectory = _folder };
        var result = await Programs.RunAsync(start, TimeSpan.FromMinutes(5));
        result.Succeeded();
        return result.Took;
    }
}
