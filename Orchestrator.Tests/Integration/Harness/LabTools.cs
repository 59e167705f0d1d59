namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Programs that Debian does not have.</summary>
internal static class LabTools
{
    /// <summary>Ignores the test where the program cannot be installed.</summary>
    public static Task<string> RequireAsync(string program) => RequireAsync("tools", program);

    /// <returns>the variables, as NAME=VALUE, with which the Docker client builds with BuildKit</returns>
    public static async Task<string[]> RequireBuildKitAsync(string scratch)
    {
        var config = Path.Combine(scratch, "buildkit-config");
        var plugins = Directory.CreateDirectory(Path.Combine(config, "cli-plugins")).FullName;
        var plugin = Path.Combine(plugins, "docker-buildx");
        var buildx = await RequireAsync("buildx", "docker-buildx");
        // The package's binary reports version 0.0.0, which Compose refuses. Its folder has the real one.
        var version = Path.GetDirectoryName(buildx)!.Split('-')[^1];
        await File.WriteAllTextAsync(plugin, $$"""
            #!/bin/sh
            [ "$1" = docker-cli-plugin-metadata ] || exec '{{buildx}}' "$@"
            echo '{"SchemaVersion":"0.1.0","Vendor":"Docker Inc.","Version":"v{{version}}"}'
            """);
        File.SetUnixFileMode(plugin, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return [$"DOCKER_CONFIG={config}", "DOCKER_BUILDKIT=1"];
    }

    /// <param name="entry">of <c>scripts/lab-cache</c></param>
    public static async Task<string> RequireAsync(string entry, string program)
    {
        var cached = await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", entry);
        if (cached.ExitCode != 0)
            Assert.Ignore($"needs {program}: {cached.Errors.Trim()}");
        return Path.Combine(cached.Output.Trim(), program);
    }
}
