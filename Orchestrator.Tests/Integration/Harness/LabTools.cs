namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Programs that Debian does not have.</summary>
internal static class LabTools
{
    /// <summary>Ignores the test where the program cannot be installed.</summary>
    public static async Task<string> RequireAsync(string program)
    {
        var cached = await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "tools");
        if (cached.ExitCode != 0)
            Assert.Ignore($"needs {program}: {cached.Errors.Trim()}");
        return Path.Combine(cached.Output.Trim(), program);
    }
}
