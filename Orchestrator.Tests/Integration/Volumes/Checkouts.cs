namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>Checkouts of the project shop on a node. The checkout "first" is deployed, and has data.</summary>
internal sealed class Checkouts(DaemonProcess daemon, string data) : IAsyncDisposable
{
    public string Root => daemon.Scratch;

    /// <param name="data">the project path that the service writes to</param>
    public static async Task<Checkouts> StartAsync(string data = "./pg", bool isBound = true, bool isWritten = true)
    {
        var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        var shop = new Checkouts(daemon, data);
        shop.Write("first", "pg/wal/1", "conf/1");
        (await shop.DeployAsync("first")).Succeeded();
        var node = (await daemon.SwarmnetAsync("node", "ls", "-q")).Succeeded();
        if (isBound)
            (await daemon.SwarmnetAsync("volume", "reset", "--node", node, $"{shop.Root}/first")).Succeeded();
        if (isWritten) // as a task would
            shop.Write("first", "pg/wal/2");
        return shop;
    }

    public void Write(string checkout, params string[] files)
    {
        foreach (var path in files.Select(file => $"{Root}/{checkout}/{file}"))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, checkout);
        }
        File.WriteAllText($"{Root}/{checkout}/compose.yaml", $$"""
            services:
              db: {image: db, networks: [host], deploy: {replicas: 0}, volumes: ['{{data}}:/a', './conf:/b:ro', './pg/wal:/c:ro']}
            networks: {host: {external: true} }
            """);
    }

    public Task<ProgramResult> DeployAsync(string checkout) => daemon.SwarmnetAsync(Deploy(checkout));

    public Task<ProgramResult> DeployWithDockerAsync(string checkout) => daemon.DockerAsync(Deploy(checkout));

    /// <returns>the deployed sources, relative to the root</returns>
    public async Task<string> SourcesAsync()
    {
        const string Format = "{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{.Source}} {{end}}";
        var sources = (await daemon.SwarmnetAsync("service", "inspect", "--format", Format, "shop_db")).Succeeded();
        return sources.Replace($"{Root}/", "", StringComparison.Ordinal).Trim();
    }

    public ValueTask DisposeAsync() => daemon.DisposeAsync();

    private string[] Deploy(string checkout) =>
        ["stack", "deploy", "-d", "--resolve-image", "never", "-c", $"{Root}/{checkout}/compose.yaml", "shop"];
}
