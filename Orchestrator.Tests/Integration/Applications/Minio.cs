namespace Orchestrator.Tests.Integration.Applications;

/// <summary>MinIO with erasure coding across four servers, under its client <c>mc</c>.</summary>
internal static class Minio
{
    private const string Client = "MC_HOST_lab=http://tester:test-password@$HOST:9000 mc --quiet";

    private static readonly ImmutableArray<int> Servers = [1, 2, 3, 4];

    public static Application Distributed { get; } = new()
    {
        Folder = "minio",
        Images = ["minio", "images"],
        Services = [.. Servers.Select(server => $"minio{server}"), "nginx"],
        // A server refuses peers with other settings, so the manual's remedy of parallelism 0 applies.
        Update = new(
            "SPEED: default", "SPEED: slow\n  deploy: {update_config: {parallelism: 0}}",
            [.. Servers.Select(server => $"minio{server}")]),
        Volumes = [.. Servers.SelectMany(server => new[] { $"app_data{server}-1", $"app_data{server}-2" })],
        // The two volumes of a server form a set, so one command covers both.
        Backup = ForEachServer(server => $"swarmnet volume backup app_data{server}-1"),
        // Running servers would heal each restored drive to the present state.
        Restore = $"""
            {Scale(0)}
            {ForEachServer(server => $"swarmnet volume restore app_data{server}-1")}
            {Scale(1)}
            """,
        HasQuorumReads = true,
        Prepare = $"{Client} mb --ignore-existing lab/orders",
        Write = $"echo $N >order; {Client} cp order lab/orders/$N",
        // Objects that were written between the servers' snapshots may be listed, but have too few parts to be read.
        Read = $"""
            rm -rf copy
            {Client} cp --recursive lab/orders/ copy/ >/dev/null 2>errors ||
              if grep -v 'Object does not exist' errors >&2; then exit 1; fi
            cat copy/*
            """,
    };

    private static string ForEachServer(Func<int, string> command) => string.Join('\n', Servers.Select(command));

    private static string Scale(int replicas) =>
        $"swarmnet service scale {string.Join(' ', Servers.Select(server => $"app_minio{server}={replicas}"))}";
}
