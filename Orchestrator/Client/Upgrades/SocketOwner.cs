using Orchestrator.Client.Commands.Machines;

namespace Orchestrator.Client.Upgrades;

/// <summary>Up to version 0.6, <c>machine add</c> made the ssh account the owner of a manager's socket. That stays in
/// place, because Docker's client and older contexts may rely on it.</summary>
internal static class SocketOwner
{
    public static void Report(Machine machine)
    {
        if (machine.Facts.AccessUid is { } uid)
            machine.Report($"warning: the account with user ID {uid} owns the daemon's socket, which amounts to root "
                + "access without a password. Contexts now use sudo instead. To end that access, run as root:\n"
                + "  rm /etc/systemd/system/swarmnet.service.d/50-machine-access.conf\n"
                + "  systemctl daemon-reload && systemctl restart swarmnet");
    }
}
