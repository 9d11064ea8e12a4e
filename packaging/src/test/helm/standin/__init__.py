"""A Kubernetes cluster without a container runtime, for tests of the chart.

etcd, the API server, the controllers and the scheduler are the real programs. This package stands in for the kubelet,
the volume provisioner, the cluster DNS and kube-proxy. Every image is the distribution of this source tree.
"""
