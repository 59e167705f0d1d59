namespace Orchestrator.Core.Model;

/// <summary>The API that a task reaches when it mounts the Docker engine's socket.</summary>
public enum DockerSocketMode
{
    /// <summary>As in Docker's Swarm mode: this node's engine, and on a manager the cluster.</summary>
    Cluster,

    /// <summary>The cluster API without writes, environment variables and file contents.</summary>
    ReadOnly,

    /// <summary>The engine's own socket.</summary>
    Engine,

    /// <summary>Like <see cref="ReadOnly"/>, but with the variables of the node's containers, from which proxies such
    /// as nginx-proxy take their routes.</summary>
    Inspect,
}
