namespace Orchestrator.Client.Commands.Machines;

/// <summary>The steps that make a host run a given executable as its systemd service. Pure.</summary>
/// <param name="Unit">the systemd unit to write; null if the unit is unchanged</param>
internal sealed record Installation(MachineBinary Binary, bool CopiesBinary, string? Unit, bool RestartsService)
{
    private const long SpareBytes = 16 << 20;

    public string? Warning { get; private init; }

    /// <returns>null if there is no executable for the host</returns>
    public static Installation? Plan(MachineFacts facts, IReadOnlyList<MachineBinary> binaries, List<string> problems)
    {
        if (facts.Os != "Linux" || !facts.Has("systemd"))
            problems.Add($"{facts.Distribution} is not a Linux that runs systemd. Install swarmnet by hand.");
        if (facts.UnitState == "masked")
            problems.Add("The service is masked. Run: systemctl unmask swarmnet");
        if (!facts.BinaryPath.EndsWith("/swarmnet", StringComparison.Ordinal))
            problems.Add($"The service runs {facts.BinaryPath} instead of swarmnet itself. Install swarmnet by hand.");
        if (binaries.FirstOrDefault(binary => binary.Architecture == facts.Architecture) is not { } binary)
        {
            problems.Add(facts.Architecture is "amd64" or "arm64"
                ? $"The host is {facts.Architecture} and needs its own binary. Name a release that has one with "
                    + $"{MachineRelease.FlagName} URL|FOLDER. Or build it with \"scripts/publish.sh "
                    + $"--arch {facts.Architecture}\", and add {MachineBinary.FlagName} FILE for each architecture."
                : $"The host is {facts.Architecture}, but swarmnet runs only on amd64 and arm64.");
            return null;
        }
        if (facts.Glibc is null)
            problems.Add("The host's C library is not glibc, which swarmnet needs.");
        else if (facts.Glibc < binary.Glibc)
            problems.Add($"The host has glibc {facts.Glibc}, but the binary needs {binary.Glibc}. Build one with "
                + $"\"scripts/publish.sh --managed\", and name it with {MachineBinary.FlagName}.");
        var copies = facts.BinaryDigest != binary.Digest;
        if (copies && facts.FreeForBinary is { } free && free < binary.Content.Length + SpareBytes)
            problems.Add($"{facts.BinaryPath} needs {Amounts.OfBytes(binary.Content.Length + SpareBytes)} of disk "
                + $"space, but only {Amounts.OfBytes(free)} is free.");
        var unit = MachineFiles.UnitFor(facts.BinaryPath);
        var isEdited = facts.UnitText.Length > 0 && MachineFiles.IsEdited(facts.UnitText, facts.BinaryPath);
        return new(
            binary, copies, isEdited || facts.UnitText == unit ? null : unit,
            RestartsService: copies || facts.RunningDigest != binary.Digest)
        {
            Warning = isEdited
                ? $"{facts.UnitPath} was edited and is kept; move the changes to a drop-in to get updates of the unit"
                : null,
        };
    }

    public static void ThrowIfAny(IReadOnlyList<string> problems)
    {
        if (problems.Count > 0)
            throw new CliException(
                ExitCode.Failed, "the host failed its checks and was not changed", string.Join('\n', problems));
    }
}
