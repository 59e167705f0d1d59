using System.Net;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Clustering;

internal static class JoinProblems
{
    /// <summary>Returns null for an unexpected exception.</summary>
    public static JoinException? Of(string manager, Exception error, TimeSpan waited) => error switch
    {
        JoinException known => known,
        _ when PeerException.FindIn(error) is { } peer =>
            new JoinException(FailureOf(peer.Problem), peer.Message, error),
        UriFormatException => new JoinException(
            JoinFailure.Unreachable,
            $"\"{manager}\" is not a valid manager address: expected an address such as 10.0.0.1:2377",
            error),
        OperationCanceledException => new JoinException(
            JoinFailure.Unreachable,
            $"the manager at {manager} did not respond within {waited.TotalSeconds:0} s: "
            + "it may be overloaded, so try again, and see its log",
            error),
        HttpRequestException or IOException or InvalidDataException => new JoinException(
            JoinFailure.NotAManager, $"the server at {manager} did not respond as a manager: {error.Message}", error),
        _ => null,
    };

    public static JoinException Rejection(string manager, HttpResponseMessage response, string text)
    {
        var reason = text.Trim().Length > 0 ? text.Trim() : $"status {(int)response.StatusCode}";
        return response.StatusCode switch
        {
            HttpStatusCode.Forbidden => new JoinException(
                JoinFailure.WrongToken, $"the manager at {manager} refused the request: {reason}"),
            HttpStatusCode.NotFound => new JoinException(
                JoinFailure.NotAManager, $"the server at {manager} is not a swarmnet manager: {reason}"),
            HttpStatusCode.ServiceUnavailable => new JoinException(
                JoinFailure.Unavailable, $"the manager at {manager} is currently unavailable: {reason}")
            {
                Leader = LeaderHint.Read(response),
            },
            _ => new JoinException(JoinFailure.Rejected, $"the manager at {manager} refused the request: {reason}"),
        };
    }

    private static JoinFailure FailureOf(PeerProblem problem) => problem switch
    {
        PeerProblem.Unreachable => JoinFailure.Unreachable,
        PeerProblem.NotAManager or PeerProblem.WrongRole => JoinFailure.NotAManager,
        PeerProblem.WrongCluster => JoinFailure.WrongCluster,
        PeerProblem.Clock or PeerProblem.OwnCertificateExpired => JoinFailure.Clock,
    };
}
